/** `npm run release`: builds a release from the working tree, with subcommands for AMIs. */

import { readdirSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Command } from 'commander';
import { RELEASE_ID_CHARACTERS } from '../lib/image/start-image.ts';
import { PACKAGE_ROOT, packagedRelease } from '../lib/package-root.ts';
import { requireSupportedRoles } from './account-setup/unsupported-roles.ts';
import { addImageCommands } from './images/commands.ts';
import { addPatchCommand } from './images/patch.ts';
import { isEntryPoint } from './project/entry-point.ts';
import { findDependentProject } from './project/root.ts';
import { addPruneCommand } from './prune/command.ts';
import { writeArchive } from './release/archive.ts';
import { buildRelease } from './release/build.ts';

const dependentRoot = findDependentProject();
const root = dependentRoot ?? PACKAGE_ROOT;

export const program = new Command('picl-idp release')
  .description('Prints the folder of the release. A clone first builds it into dist/, unless it is up to date.')
  .option('--archive', 'also pack it into dist/ as a .tar.gz that needs only Node 24, and print that file', false)
  .option('--json', 'print JSON', false)
  .showHelpAfterError('(run picl-idp release --help for usage)')
  .action(({ archive, json }: { archive: boolean; json: boolean }) => {
    const { folder, contentHash } =
      dependentRoot === undefined ? buildRelease({ root, releases: join(root, 'dist') }) : packagedRelease();
    const id = contentHash.slice(0, RELEASE_ID_CHARACTERS);
    const bytes = directorySize(folder);
    const archiveFile = archive ? writeArchive({ root: PACKAGE_ROOT, release: folder }, join(root, 'dist')) : undefined;
    const megabytes = (archiveFile === undefined ? bytes : statSync(archiveFile).size) / 1e6;
    const text = json
      ? JSON.stringify({ folder, id, contentHash, bytes, archiveFile })
      : `${relative(process.cwd(), archiveFile ?? folder)}\nid ${id}\nhash ${contentHash}\n${megabytes.toFixed(1)} MB`;
    process.stdout.write(`${text}\n`);
  });
addImageCommands(program, root, requireSupportedRoles);
addPatchCommand(program, root);
addPruneCommand(program, root);
if (isEntryPoint(import.meta.filename)) await program.parseAsync();

function directorySize(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((bytes, entry) => bytes + statSync(join(entry.parentPath, entry.name)).size, 0);
}
