/** Lists the backups for the admin page, from the history and the names in the backup folder. It opens no archive. */

import { isArchiveName } from '../archive/listing.ts';
import type { BackupHistory, WrittenBackup } from './history.ts';
import { isIncomplete } from './names.ts';
import type { BackupList, ListedBackup } from './status.ts';

/** Several times the default retention. A shared folder can hold any number of files. */
const LISTED_MAX = 100;

export function listBackups(history: BackupHistory, fileNames: ReadonlySet<string>): BackupList {
  const own = history.backups.toReversed().flatMap((backup): ListedBackup[] => {
    const { name, madeAt, bytes, pendingMigrations } = backup;
    const state = stateOf(backup);
    const written = { madeAt, bytes, isBeforeMigration: pendingMigrations !== undefined };
    return state === undefined ? [] : [{ name, state, written }];
  });
  const ownNames = new Set(history.backups.map(({ name }) => name));
  const otherNames = [...fileNames].filter((name) => isArchiveName(name) && !ownNames.has(name));
  const others = otherNames
    .sort()
    .reverse()
    .map((name): ListedBackup => ({ name, state: 'unknown' }));
  const all = [...own, ...others];
  return { backups: all.slice(0, LISTED_MAX), omitted: Math.max(0, all.length - LISTED_MAX) };
}

/** @returns undefined for a backup that the operator has removed or renamed */
function stateOf(backup: WrittenBackup): ListedBackup['state'] | undefined {
  if (backup.missing === undefined) return isIncomplete(backup) ? 'incomplete' : 'verified';
  if (backup.changed !== undefined) return 'changed';
  return backup.missing === 'vanished' ? 'vanished' : undefined;
}
