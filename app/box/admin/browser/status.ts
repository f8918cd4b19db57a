/** The status section: health checks, disk, capacity, backups, the password history and email. */

import { element, field, onSubmit, UserFacingError } from '../../../services/webhead/pages/browser/form.ts';
import { formatSize, formatTime } from '../../../services/webhead/pages/browser/formats.ts';
import {
  type BackupFailure,
  type BackupList,
  type BackupNotice,
  type BackupStatus,
  hasProblem,
  type ListedBackup,
  type RetentionOutlook,
} from '../../backup/schedule/status.ts';
import type { ActionResult, HealthCheck, MailStatus, ReplacedFolder, Status, StorageNode } from '../api.ts';
import { call } from './client.ts';
import { create, createUsage } from './elements.ts';

const BACKUP_POLL_INTERVAL_MS = 1000;

const BACKUP_STATES: Readonly<Record<ListedBackup['state'], string>> = {
  verified: 'Verified when written',
  incomplete: 'Incomplete: some accounts are damaged',
  vanished: 'Vanished from the folder',
  changed: 'Damaged: its size has changed since it was written',
  unknown: 'Not checked: this server has no record of it',
};

/** A server with external accounts sends no email, and keeps no password history. */
const hasMailSection = document.getElementById('mail') !== null;

export async function showStatus(): Promise<Status> {
  const status = await call<Status>('status');
  const { version, checks, disk, nodes, backups, backupList } = status;
  element('version').textContent = version;
  element('health').replaceChildren(...describeChecks(checks, backups));
  element('disk').replaceChildren(describeDisk(disk));
  element('capacity').replaceChildren(...describeNodes(nodes));
  element('backups').replaceChildren(...describeBackups(backups));
  element('backup-list').hidden = (backupList?.backups.length ?? 0) === 0;
  element('backup-files').replaceChildren(...(backupList === null ? [] : describeBackupList(backupList)));
  element('back-up').hidden = backups === null;
  element('retention').replaceChildren(...(backups === null ? [] : describeRetention(backups.retention)));
  element('dismiss').hidden = !backups?.notices.some(({ canDismiss }) => canDismiss);
  showReplacedFolders(status.replacedFolders ?? []);
  if (hasMailSection) {
    showPasswordHistory(status.passwordHistoryDays);
    showMail(status.mail);
  }
  return status;
}

function showPasswordHistory(days: number): void {
  const off = ['Off. A server on SQLite can turn it on with ', create('code', '', '--password-history 30')];
  const on = [`On. Deleted and changed passwords are kept for ${days} ${days === 1 ? 'day' : 'days'}`];
  element('password-history').replaceChildren(...(days === 0 ? off : on));
}

function showReplacedFolders(folders: readonly ReplacedFolder[]): void {
  const total = formatSize(folders.reduce((sum, { bytes }) => sum + (bytes ?? 0), 0));
  const count = `${folders.length} ${folders.length === 1 ? 'folder' : 'folders'}`;
  element('replaced').hidden = folders.length === 0;
  element('replaced-summary').textContent =
    `${count}, ${total}, with the data that restores have replaced. Nothing expires there, so remove a folder once you no longer need it.`;
  const rows = folders.map(({ path, madeAt, bytes }) => {
    const size = create('p', 'hint', bytes === null ? 'Cannot be read' : formatSize(bytes));
    return create('li', '', create('strong', '', formatTime(madeAt)), size, create('code', 'hint', path));
  });
  element('replaced-folders').replaceChildren(...rows);
}

function showMail(mail: MailStatus | null): void {
  element('mail').textContent =
    mail === null
      ? 'Off. Hand invitation and reset links to users yourself.'
      : `From ${mail.sender}, through ${mail.server}`;
  element('mail-test').hidden = mail === null;
}

export function setUpTestEmail(): void {
  if (!hasMailSection) return;
  onSubmit(
    'test-email',
    async (fields) => (await call<ActionResult>('test-email', { email: field(fields, 'email') })).message,
  );
}

/** Resolves when the backup has ended. @returns the message for the status line */
export async function backUp(): Promise<string> {
  const { previous } = await call<{ previous: string | null }>('backups', {});
  let { backups } = await showStatus();
  while (backups?.isRunning === true) {
    await new Promise((resolve) => setTimeout(resolve, BACKUP_POLL_INTERVAL_MS));
    ({ backups } = await showStatus());
  }
  if (backups?.failure !== undefined) throw new UserFacingError('The backup failed.');
  if (backups?.skippedAt !== undefined) return 'No backup was written, because the server has no users.';
  // A backup that a shutdown aborts leaves no failure.
  if ((backups?.last?.name ?? null) === previous) throw new UserFacingError('The backup did not finish.');
  if (backups?.notices.some(({ kind }) => kind === 'incomplete'))
    throw new UserFacingError('The backup is written, but incomplete.');
  return 'The backup is written and verified.';
}

/** @returns the message for the status line */
export async function dismissNotices(): Promise<string> {
  await call('backups/dismiss', {});
  await showStatus();
  // The pressed button is hidden now.
  element('back-up').focus();
  return 'The notice is dismissed.';
}

function describeChecks(checks: readonly HealthCheck[], backups: BackupStatus | null): readonly HTMLElement[] {
  const failures = checks.flatMap(({ name, failure }) =>
    failure === null
      ? []
      : [create('p', 'warning', create('strong', '', `${name} fails: `), `${failure.reason}. ${failure.fix}`)],
  );
  if (backups !== null && hasProblem(backups)) failures.push(create('p', 'warning', 'The backups need attention.'));
  const passing = checks.filter(({ failure }) => failure === null).map(({ name }) => name);
  const summary = failures.length === 0 ? [create('p', '', 'All checks pass')] : failures;
  return [...summary, create('p', 'hint', `Passing: ${passing.join(', ') || 'none'}`)];
}

function describeDisk(disk: Status['disk']): HTMLElement | string {
  if (disk === null) return 'Unknown';
  const { freeBytes, totalBytes } = disk;
  const usedBytes = totalBytes - freeBytes;
  const text = `${formatSize(usedBytes)} of ${formatSize(totalBytes)} used, ${formatSize(freeBytes)} free`;
  return createUsage(text, usedBytes, totalBytes);
}

function describeNodes(nodes: readonly StorageNode[] | null): readonly (HTMLElement | string)[] {
  if (nodes === null) return ['Unknown, because the dbwriter does not respond'];
  if (nodes.length === 0) return ['There is no storage node'];
  return nodes.flatMap(({ node, users, capacity, isOpen }) => {
    const where = nodes.length === 1 ? '' : ` on ${node}`;
    const text = `${users.toLocaleString('en')} of ${capacity.toLocaleString('en')} Sync users${where}`;
    const usage = create('p', '', createUsage(text, users, capacity));
    if (!isOpen) return [usage, create('p', 'hint', 'Closed to new users')];
    if (users < capacity) return [usage];
    const command = create('code', '', `picl-idp nodes update ${node} --capacity USERS`);
    return [usage, create('p', 'warning', 'It is full, so new users cannot sync. To admit more, run ', command)];
  });
}

function describeBackups(backups: BackupStatus | null): readonly HTMLElement[] {
  if (backups === null)
    return [
      create(
        'p',
        'warning',
        'Off. Start the server with ',
        create('code', '', '--backups FOLDER'),
        ', and without ',
        create('code', '', '--no-backups'),
      ),
    ];
  const { folder, isRunning, last, failure, isOverdue, nextAt, timeZone, count } = backups;
  const warnings = [...backups.omissions];
  if (isOverdue) warnings.unshift('A backup is overdue.');
  if (failure !== undefined) warnings.unshift(describeFailure(failure));
  const next = isRunning ? 'One is running now' : `Next: ${formatTime(nextAt)}`;
  return [
    create('p', '', last === undefined ? 'None yet' : `Last: ${formatTime(last.madeAt)}, ${formatSize(last.bytes)}`),
    ...backups.notices.map(describeNotice),
    ...warnings.map((warning) => create('p', 'warning', warning)),
    create('p', 'hint', `${next}. ${count} kept in `, create('code', '', folder)),
    create('p', 'hint', `Time zone of the nightly backup: ${timeZone}`),
  ];
}

function describeFailure({ kind, at, reason }: BackupFailure): string {
  return kind === 'folder'
    ? `No backup can be written: ${reason}`
    : `The backup of ${formatTime(at)} failed: ${reason}`;
}

function describeRetention({ days, extrasMax, deletedByNext }: RetentionOutlook): readonly HTMLElement[] {
  const rule = `A manual backup is deleted after ${days} ${days === 1 ? 'day' : 'days'}, or once there are ${extrasMax} newer manual ones. To keep it, rename its file.`;
  const deletions = deletedByNext.map((name) =>
    create('p', 'hint', 'Backing up now deletes ', create('code', '', name)),
  );
  return [create('p', 'hint', rule), ...deletions];
}

function describeBackupList({ backups, omitted }: BackupList): readonly HTMLElement[] {
  const rows = backups.map(({ name, state, written }) => {
    const facts = [BACKUP_STATES[state]];
    if (written !== undefined) facts.push(formatSize(written.bytes));
    if (written?.isBeforeMigration === true) facts.push('before a migration');
    const className = state === 'verified' || state === 'unknown' ? 'hint' : 'warning';
    const date = create('strong', '', written === undefined ? 'Unknown date' : formatTime(written.madeAt));
    return create('li', '', date, create('p', className, facts.join(' · ')), create('code', 'hint', name));
  });
  return omitted === 0 ? rows : [...rows, create('li', 'hint', `And ${omitted.toLocaleString('en')} more`)];
}

function describeNotice({ message }: BackupNotice): HTMLElement {
  const parts = message.split('`').map((text, index) => (index % 2 === 1 ? create('code', '', text) : text));
  return create('p', 'warning', ...parts);
}
