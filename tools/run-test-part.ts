/** `npm run test:part -- PART`: runs one part of CI without installing anything. */

import { spawnSync } from 'node:child_process';
import { Argument, Command } from 'commander';
import { commandsOf, DEFAULT_PARTS, FULL_PARTS, type Part } from './test-parts.ts';

new Command('npm run test:part --')
  .description('Runs one part of CI. docs/development/testing.md says which part to run after which change.')
  .addArgument(new Argument('<part>', 'the part to run').choices([...DEFAULT_PARTS, ...FULL_PARTS]))
  .option('--list', 'print the commands instead of running them', false)
  .action((part: Part, { list }: { list: boolean }) => {
    for (const command of commandsOf(part)) {
      if (list) {
        console.log(['npm run', ...command].join(' '));
        continue;
      }
      const { status, error } = spawnSync('npm', ['run', '--silent', ...command], { stdio: 'inherit' });
      if (error !== undefined) throw error;
      if (status !== 0) process.exitCode = 1;
    }
  })
  .parse();
