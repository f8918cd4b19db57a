/** `npm run release`: builds a release from the working tree, with subcommands for AMIs. */

import { readdirSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { addImageCommands } from './images/commands.ts';
import { buildRelease } from './release/build.ts';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

const program = new Command('npm run release --')
  .description('Builds a release into dist/, unless it is up to date, and prints its folder.')
  .option('--json', 'print JSON', false)
  .showHelpAfterError('(run npm run release -- --help for usage)')
  .action(({ json }: { json: boolean }) => {
    const { folder, id, contentHash } = buildRelease({ root, releases: join(root, 'dist') });
    const bytes = directorySize(folder);
    const text = json
      ? JSON.stringify({ folder, id, contentHash, bytes })
      : `${relative(process.cwd(), folder)}\nid ${id}\nhash ${contentHash}\n${(bytes / 1e6).toFixed(1)} MB`;
    process.stdout.write(`${text}\n`);
  });
addImageCommands(program, root);
await program.parseAsync();

function directorySize(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((bytes, entry) => bytes + statSync(join(entry.parentPath, entry.name)).size, 0);
}
