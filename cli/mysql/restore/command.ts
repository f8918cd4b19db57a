/** Defines `picl-idp cluster restore`, which lists and restores the backups of an environment's Aurora database. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { jsonOption } from '../../../app/cli/options.ts';
import type { RestoreOptions } from './restore.ts';

export function restoreCommand(): Command {
  return new Command('restore')
    .description(
      'Restores Aurora MySQL, and reapplies later revocations. Without --to or --snapshot, lists the backups. For Cassandra, use ring restore.',
    )
    .argument('<environment>', 'for example mysqltest')
    .option('--to <time>', 'of this cluster or a deleted one, for example 2026-12-22T10:15:00Z', parseTime)
    .addOption(new Option('--snapshot <id>', 'name or ARN of a snapshot or AWS Backup recovery point').conflicts('to'))
    .option('--though-unrecorded', 'continue even if a journal is incomplete or unreadable', false)
    .option('--dry-run', 'print the consequences without changing anything', false)
    .option('--yes', 'skip the confirmation prompt', false)
    .addOption(jsonOption())
    .addHelpText(
      'after',
      '\nIf it is interrupted, run it again with the same backup. See docs/operations/aurora.md and docs/operations/disaster-recovery.md.',
    )
    .action(async (name: string, options: RestoreOptions & { readonly json: boolean; readonly yes: boolean }) => {
      const [{ restore }, { loadEnvironment }, { promptOnTerminal }] = await Promise.all([
        import('./restore.ts'),
        import('../../project/environments.ts'),
        import('../../project/this-process.ts'),
      ]);
      if (options.to === undefined && options.snapshot === undefined) {
        if (options.yes || options.dryRun || options.thoughUnrecorded)
          throw new Error(
            '--yes, --dry-run and --though-unrecorded need --to or --snapshot; omit them to list backups',
          );
        return (await import('./backups.ts')).printBackups(loadEnvironment(name), options, console);
      }
      const print = options.json ? console.error : console.log;
      const prompt = options.yes ? async () => name : promptOnTerminal;
      const result = await restore(loadEnvironment(name), options, { print, prompt });
      if (options.json) console.log(JSON.stringify(result));
    });
}

/** @returns ms since 1970, in whole seconds. A time without a zone would be ambiguous. */
function parseTime(text: string): number {
  const time = text.trim().toUpperCase().replace(' ', 'T');
  const [, day] = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.exec(time) ?? [];
  const ms = Date.parse(time);
  // `Date` turns 30 February into a day in March.
  if (day !== undefined && !Number.isNaN(ms) && new Date(day).toISOString().startsWith(day)) return ms - (ms % 1000);
  throw new InvalidArgumentError('allowed: a time with seconds and a zone, for example 2026-12-22T10:15:00Z.');
}
