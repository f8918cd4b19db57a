/** Defines `picl-idp backups`: the copies of an environment's backups in a second account, and the restore of a box. */

import { Command } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import { importEnvironment, requireProject } from '../project/options.ts';
import type { BoxRestoreOptions } from './box.ts';
import type { FetchOptions } from './fetch.ts';

interface RestoreFlags extends Omit<BoxRestoreOptions, 'allowAccountRollback'> {
  readonly thoughUnrecorded: boolean;
}

export function backupsCommand(): Command {
  return new Command('backups')
    .description(
      'Keeps backups in a second AWS account, and restores a box on AWS. See docs/operations/backups-on-aws.md.',
    )
    .addCommand(templateCommand())
    .addCommand(fetchCommand())
    .addCommand(restoreCommand());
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
    .option('--from-copy', 'use the bucket in the second account', false)
    .option(
      '--though-unrecorded',
      'restore the accounts too, which undoes later account password changes and deletions',
      false,
    )
    .option('--keep-passwords', 'keep saved passwords that are newer than the backup; deleted ones stay deleted')
    .option('--no-keep-passwords', "restore the backup's saved passwords; changed ones can revert on every device")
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
