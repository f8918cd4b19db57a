/** `picl-idp release prune`. */

import type { Command } from 'commander';
import { integerUpTo, jsonOption } from '../../app/cli/options.ts';
import { exitOnError } from '../project/report-errors.ts';
import { type PruneOptions, pruneImages } from './prune.ts';

const PRUNE_AFTER_DAYS = 7;
const PRUNE_AFTER_DAYS_MAX = 3650;

export function addPruneCommand(program: Command, root: string): void {
  program
    .command('prune')
    .description('Deletes the AMIs that are not shared, and that no instance, launch template or record names.')
    .argument('<environment>', 'for example prod')
    .option('--dry-run', 'only list what would be deleted and kept')
    .option('--yes', 'do not ask for confirmation')
    .option(
      '--older-than <days>',
      'keep newer AMIs, whose record may not be merged yet',
      integerUpTo(PRUNE_AFTER_DAYS_MAX, 0),
      PRUNE_AFTER_DAYS,
    )
    .addOption(jsonOption())
    .action((name: string, _options: object, command: Command) =>
      exitOnError(program, pruneImages(root, name, command.optsWithGlobals<PruneOptions>())),
    );
}
