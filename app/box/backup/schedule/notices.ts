/**
 * The problems with backups that outlast a restart: all backups have vanished, the server may have lost its data, a
 * backup is damaged, or the newest one is incomplete. These functions are pure.
 */

import type { BackupHistory, WrittenBackup } from './history.ts';
import type { FolderContents } from './inspect-folder.ts';
import { isIncomplete } from './names.ts';
import type { BackupNotice } from './status.ts';

/** How many missing backups stay on record. They expire as usual if their disk is mounted again. */
const MISSING_MAX = 1000;

export function presentBackups({ backups }: BackupHistory): readonly WrittenBackup[] {
  return backups.filter(({ missing }) => missing === undefined);
}

/** Returns the newest backup in the folder if it is damaged. */
export function damagedNewest({ backups }: BackupHistory): WrittenBackup | undefined {
  const newest = backups.findLast(({ missing, changed }) => missing === undefined || changed !== undefined);
  return newest?.changed === undefined ? undefined : newest;
}

/**
 * Records which backups are in the folder now. If all that were there last time are gone, they are reported until one
 * of them returns. Newer backups do not end the report, because they may be on the disk below a mount point.
 */
export function withPresence(history: BackupHistory, folder: string, found: FolderContents['found']): BackupHistory {
  const isFound = ({ name }: WrittenBackup) => found.has(name);
  const reported = history.backups.filter(({ missing }) => missing === 'vanished');
  const expected = reported.length > 0 ? reported : presentBackups(history);
  // An operator who names another folder expects no backups there.
  const vanished = history.folder === folder && !expected.some(isFound) ? expected : [];
  const backups = history.backups.map((backup): WrittenBackup => {
    const state = found.get(backup.name);
    if (state === 'intact') return { ...backup, missing: undefined, changed: undefined };
    if (state === 'changed') return { ...backup, missing: 'ignored', changed: backup.changed ?? 'reported' };
    return { ...backup, missing: vanished.includes(backup) ? 'vanished' : 'ignored', changed: undefined };
  });
  const forgotten = backups.filter(({ missing }) => missing === 'ignored').slice(0, -MISSING_MAX);
  return {
    ...history,
    folder: found.size > 0 ? folder : history.folder,
    backups: backups.filter((backup) => !forgotten.includes(backup)),
  };
}

/** A dismissal holds for as long as the server keeps its backup folder. */
export function withForeignBackups(history: BackupHistory, folder: string): BackupHistory {
  if (history.foreignBackups?.folder === folder) return history;
  return { ...history, foreignBackups: { folder, isDismissed: false } };
}

export function withNoticesDismissed(history: BackupHistory): BackupHistory {
  const { backups, foreignBackups } = history;
  return {
    ...history,
    backups: backups.map((backup) => ({
      ...backup,
      missing: backup.missing && 'ignored',
      changed: backup.changed && 'dismissed',
    })),
    foreignBackups: foreignBackups && { ...foreignBackups, isDismissed: true },
  };
}

/** Completes the arguments of `picl-idp` to a command that the operator can paste. */
export type FormatCommand = (...parameters: readonly string[]) => string;

export function listNotices(history: BackupHistory, formatCommand: FormatCommand): readonly BackupNotice[] {
  const { folder, backups, foreignBackups } = history;
  const dismiss = formatCommand('backup', '--dismiss');
  const notices: BackupNotice[] = [];
  if (foreignBackups?.isDismissed === false) {
    const restore = formatCommand('restore', foreignBackups.folder);
    const message = `This server had no users, but found backups in ${foreignBackups.folder} that it did not write. Check that its data folder is mounted. If the data is lost, stop the server, run \`${restore}\`, and start it again; docs/self-hosting/backups.md has the steps for a container. If the backups are another server's, run \`${dismiss}\`.`;
    notices.push({ kind: 'foreign', message, canDismiss: true });
  }
  if (backups.some(({ missing }) => missing === 'vanished')) {
    const message = `All earlier backups have vanished from ${folder}. Check that its disk is mounted. If you have removed them yourself, run \`${dismiss}\`.`;
    notices.push({ kind: 'vanished', message, canDismiss: true });
  }
  const damaged = backups.filter(({ changed }) => changed === 'reported');
  if (damaged.length > 0) {
    const message = `${describeDamaged(history, damaged)} Check the disk of ${folder}, and move each damaged file out of that folder, because it can stop a restore. To leave it there, run \`${dismiss}\`.`;
    notices.push({ kind: 'damaged', message, canDismiss: true });
  }
  const newest = presentBackups(history).at(-1);
  if (newest !== undefined && isIncomplete(newest)) {
    const message = `The newest backup is incomplete, because some accounts cannot be decrypted. It restores all other users. \`${formatCommand('accounts', 'list')}\` shows the damaged accounts, and docs/self-hosting/backups.md says how to recover them.`;
    notices.push({ kind: 'incomplete', message, canDismiss: false });
  }
  return notices;
}

function describeDamaged(history: BackupHistory, damaged: readonly WrittenBackup[]): string {
  const names = damaged.map(({ name }) => name).join(', ');
  if (damaged.length > 1) return `These backups are damaged, because their sizes have changed: ${names}.`;
  const subject = damaged[0] === damagedNewest(history) ? `The newest backup, ${names},` : `The backup ${names}`;
  return `${subject} is damaged: its size has changed since it was written.`;
}
