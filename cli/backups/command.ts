/** Defines `picl-idp backups`: on-demand backups, their copies in a second account, and the restore of a box. */

import { Command } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import { importEnvironment, requireProject } from '../project/options.ts';
import type { BoxRestoreOptions } from './box.ts';
import type { FetchOptions } from './fetch.ts';
import type { OnDemandOptions } from './on-demand.ts';

interface RestoreFlags extends Omit<BoxRestoreOptions, 'allowAccountRollback'> {
  readonly thoughUnrecorded: boolean;
}

export function backupsCommand(): Command {
  return new Command('backups')
    .description('Starts and copies backups, and restores a box on AWS. See docs/operations/backups-on-aws.md.')
    .addCommand(onDemandCommand('start', 'Backs up the Cassandra volumes and Aurora now, as the daily plan does.'))
    .addCommand(onDemandCommand('copy', 'Copies the newest backups to the other region and the second account.'))
    .addCommand(templateCommand())
    .addCommand(fetchCommand())
    .addCommand(restoreCommand());
}

function onDemandCommand(verb: 'start' | 'copy', description: string): Command {
  return new Command(verb)
    .description(description)
    .argument('<environment>', 'for example prod')
    .option('--region <region>', "only this serving region's data")
    .addOption(jsonOption())
    .addHelpText('after', '\nIt waits for its jobs. They continue if you interrupt it, and a second run waits again.')
    .action(async (name: string, options: OnDemandOptions) => {
      const [{ runOnDemand }, { systemClock }] = await Promise.all([
        import('./on-demand.ts'),
        import('../../app/platform/concurrency/waiting.ts'),
      ]);
      const deps = { output: console, clock: systemClock };
      process.exitCode = await runOnDemand(await importEnvironment(name), verb, options, deps);
    });
}

function templateCommand(): Command {
  return new Command('template')
    .description('Prints the CloudFormation template, as JSON, that prepares the account in backups.copyToAccount.')
    .argument('<environment>', 'for example prod')
    .action(async (name: string) => {
      await requireProject('backups template');
      const environment = await importEnvironment(name);
      console.log((await import('./template.ts')).copiesTemplate(environment));
    });
}

function fetchCommand(): Command {
  return new Command('fetch')
    .description('Copies a backup of Cassandra or Aurora back from the second account. Without --backup, lists them.')
    .argument('<environment>', 'for example prod')
    .requiredOption(
      '--profile <name>',
      "AWS profile for the second account; the default credentials are the environment's",
    )
    .option('--backup <day>', 'for example 2026-12-24')
    .option('--region <region>', 'only this serving region')
    .addOption(jsonOption())
    .addHelpText('after', '\nIf it is interrupted, run it again before you restore.')
    .action(async (name: string, options: FetchOptions) => {
      const [{ fetchCopies }, { systemClock }] = await Promise.all([
        import('./fetch.ts'),
        import('../../app/platform/concurrency/waiting.ts'),
      ]);
      await fetchCopies(await importEnvironment(name), options, { output: console, clock: systemClock });
    });
}

function restoreCommand(): Command {
  return new Command('restore')
    .description('Restores a box on AWS from one of its daily backups. Without --backup, lists them.')
    .argument('<environment>', 'an environment with one instance and keepsData')
    .option('--backup <time>', 'the time of a backup, or its unique beginning, for example 2026-12-24')
    .option('--user <address>', 'restore only this user, with their account if the data needs that')
    .option('--from-copy', 'use the bucket in the second account', false)
    .option(
      '--though-unrecorded',
      'restore the accounts too, which undoes later account password changes and deletions',
      false,
    )
    .option(
      '--keep-passwords',
      'fail if damage makes newer saved passwords unreadable; readable ones are kept by default',
    )
    .option(
      '--no-keep-passwords',
      'discard newer saved passwords: deleted ones come back, and changed ones can revert on every device',
    )
    .option('--dry-run', 'print the consequences without changing anything', false)
    .option('--yes', 'skip the confirmation prompt', false)
    .addOption(jsonOption())
    .action(async (name: string, { thoughUnrecorded, ...flags }: RestoreFlags) => {
      const options = { ...flags, allowAccountRollback: thoughUnrecorded };
      const [{ listOrRestoreBox }, { promptOnTerminal }] = await Promise.all([
        import('./box.ts'),
        import('../project/this-process.ts'),
      ]);
      await listOrRestoreBox(await importEnvironment(name), options, { output: console, prompt: promptOnTerminal });
    });
}
