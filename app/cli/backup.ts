/** Defines the `picl-idp backup` and `picl-idp restore` commands for a box (the single-host deployment). */

import { Command, Option } from 'commander';
import { defaultDataFolder, jsonOption } from './options.ts';

export function backupCommand(): Command {
  return new Command('backup')
    .description(
      'Backs up a running or stopped box to a single file. Protect the file, because it holds the keys to all accounts. Accounts in MySQL need their own backup.',
    )
    .argument('[file]', 'file to create, for example picl-idp.tar.gz or s3://BUCKET/KEY; - for standard output')
    .option('--data <folder>', 'data folder of the box', defaultDataFolder())
    .option('--verify', 'check that an existing backup (- for standard input) can be restored')
    .option('--allow-damaged-accounts', 'only warn if some accounts cannot be decrypted')
    .addOption(
      new Option(
        '--dismiss',
        "instead of a backup, dismiss the server's notices about vanished, damaged or foreign backups",
      ).conflicts('verify'),
    )
    .addOption(jsonOption())
    .action(async (file: string | undefined, options, command: Command) => {
      if (options.dismiss === true) {
        if (file !== undefined) command.error(`error: option '--dismiss' takes no file, got '${file}'`);
        await (await import('../box/backup/restore/history.ts')).dismissNotices(options, console);
      } else if (file === undefined) command.error("error: missing required argument 'file'");
      else if (options.verify === true)
        await (await import('../box/backup/create/verify.ts')).verify(file, options, console);
      else await (await import('../box/backup/create/back-up.ts')).backUp(file, options, console);
    });
}

const PLAN_HELP = `
With --json, plan.groups has the count and the users of each group that is not
empty. It names up to ten users of each group, or all with --dry-run.

A user with Sync data is in one of these groups:
  restored            Sync data comes from the backup
  deletedAccount      not restored: the account was deleted since
  deletedData         not restored: the user deleted the data since
  earlierPassword     not restored: the password was reset since
  newStorage          not restored: the user's storage was replaced since
  emptyAtUpgrade      not restored: emptied under version 0.8.0 or earlier
  joinedLater         present data stays: the backup has none
  unfinishedInBackup  present data stays: the first sync was unfinished
  unassigned          lost: no account uses the data after the restore

A user can also be in presentStays, presentLost, newerPasswords, otherKeys,
typesStayOff, historyKept and historyLost.`;

export function restoreCommand(): Command {
  return new Command('restore')
    .description(
      'Restores a backup into the data folder of a stopped box. Newer accounts in the folder are kept; otherwise all users must sign in again. Accounts in MySQL are never changed. Newer saved passwords and the password history stay.',
    )
    .argument(
      '<file>',
      'backup file or s3://BUCKET/KEY; a folder for its newest complete backup; - for standard input; a rescued copy',
    )
    .option('--data <folder>', 'data folder of the box; created if missing', defaultDataFolder())
    .option(
      '--mysql <file>',
      'connection file of the MySQL database with the accounts (default: that of the last start)',
    )
    .option(
      '--user <address>',
      'restore only this user, even after a deletion or a password reset; also accepts the uid of an account',
    )
    .option('--keep-accounts', "fail instead of returning the folder's accounts to their state in the backup")
    .option(
      '--keep-passwords',
      'fail if damage makes newer saved passwords unreadable; readable ones are kept by default',
    )
    .option(
      '--no-keep-passwords',
      'discard newer saved passwords: deleted ones come back, and changed ones can revert on every device',
    )
    .addOption(
      new Option(
        '--apply-changes',
        'with one archive, also apply the account changes that the backup folder has recorded since',
      ).conflicts('user'),
    )
    .addOption(
      new Option(
        '--accept',
        'with the backup folder, restore nothing, and let the server start with a data folder that is empty or has gone back in time',
      ).conflicts(['mysql', 'keepAccounts', 'keepPasswords', 'setAside', 'user']),
    )
    .option('--dry-run', 'print what would come from the backup, what would stay and what would be lost, and stop')
    .option('--set-aside', 'keep the present database, and rename the rescued copy so that the server starts')
    .option(
      '--yes',
      "ask nothing; without a terminal, needed to replace accounts that may be newer or another server's, or one user's present data",
    )
    .addOption(jsonOption())
    .addHelpText('after', PLAN_HELP)
    .action(async (file: string, options, command: Command) => {
      const { isDatabaseCopy, restoreCopy } = await import('../box/backup/restore/restore-copy.ts');
      if (options.accept === true)
        await (await import('../box/backup/restore/accept.ts')).acceptFolder(file, options, console);
      else if (isDatabaseCopy(file)) {
        if ((options.mysql ?? options.keepAccounts ?? options.user ?? options.applyChanges) !== undefined)
          command.error('error: --mysql, --keep-accounts, --user and --apply-changes apply only to a backup');
        await restoreCopy(file, options, console);
      } else if (options.setAside === true)
        command.error(`error: option '--set-aside' takes a rescued copy (DATABASE.rescued-TIME), got '${file}'`);
      else if (options.user !== undefined)
        await (await import('../box/backup/restore-user/restore-user.ts')).restoreUser(file, options, console);
      else await (await import('../box/backup/restore/restore.ts')).restore(file, options, console);
    });
}
