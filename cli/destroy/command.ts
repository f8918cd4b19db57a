/** Defines `picl-idp destroy`. */

import { Command } from 'commander';
import { requireProject } from '../project/options.ts';
import type { DestroyOptions } from './main.ts';

export function destroyCommand(): Command {
  return new Command('destroy')
    .description(
      'Lists what will be deleted and retained, then deletes all stacks of an environment in reverse dependency order.',
    )
    .argument('<environment>', 'for example loadtest')
    .option('--yes', 'skip the confirmation prompt', false)
    .option('--dry-run', 'only list what would be deleted and retained', false)
    .option('--unlock', 'take over the lock of a deploy or destroy that was killed', false)
    .option('--assembly <folder>', 'use this output of `npx picl-idp synth` instead of the current sources')
    .addHelpText(
      'after',
      '\nSafe to run again after an interruption or a partial failure. Exits with code 0 once no stack is left.',
    )
    .action(async (environment: string, options: DestroyOptions) => {
      await requireProject('destroy');
      const { runDestroy } = await import('./main.ts');
      process.exitCode = await runDestroy(environment, options);
    });
}
