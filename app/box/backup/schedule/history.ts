/**
 * The record of the backups that this server has written. It is in the data folder, because the backup folder may be
 * shared with other servers and with the operator's own files. Only files that it lists are ever deleted.
 */

import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import type { Log } from '../../../platform/log/log.ts';
import { writeSecretFile } from '../../../platform/settings/secret-file.ts';
import { withFileLock } from '../../data-folder/file-lock.ts';

export const BACKUP_HISTORY_FILE = 'scheduled-backups.json';

const backupSchema = z.object({
  name: z.string().regex(/^picl-idp-[\w+-]+\.tar\.gz$/),
  /** In ms since the epoch. */
  madeAt: z.int(),
  bytes: z.int(),
  pendingMigrations: z.string().optional(),
  steadyAt: z.int().optional(),
  uptime: z.object({ bootId: z.string(), ms: z.int() }).optional(),
  /** Set while the file is not in the folder. Only `vanished` is a problem: all backups went together. */
  missing: z.enum(['vanished', 'ignored']).optional(),
  /** Set, together with `missing`, while a file of this name is in the folder but is not the one that was written. */
  changed: z.enum(['reported', 'dismissed']).optional(),
});
export type WrittenBackup = Readonly<z.infer<typeof backupSchema>>;

const historySchema = z.object({
  /** Names this data folder's work folders. It is not the manifest's id, which a restored copy shares. */
  serverId: z.string().regex(/^[0-9a-f]{8}$/),
  /** The backup folder, once it has held a backup of this server. */
  folder: z.string().optional(),
  /** In the order in which they were written. */
  backups: z.array(backupSchema).readonly(),
  /** Set if the server had no users, and found backups that it had not written. */
  foreignBackups: z.object({ folder: z.string(), isDismissed: z.boolean() }).optional(),
});
export type BackupHistory = Readonly<z.infer<typeof historySchema>>;

/** @throws if the record is missing or damaged */
export async function readHistory(dataFolder: string): Promise<BackupHistory> {
  return historySchema.parse(JSON.parse(await readFile(join(dataFolder, BACKUP_HISTORY_FILE), 'utf8')));
}

/** Reads the record. Without a usable one, it starts another, which leaves all existing backups alone. */
export function openHistory(dataFolder: string, log: Log): Promise<BackupHistory> {
  return readHistory(dataFolder).catch((err: NodeJS.ErrnoException) => {
    const file = join(dataFolder, BACKUP_HISTORY_FILE);
    if (err.code !== 'ENOENT')
      log.warn({ err }, `${file} is unusable and will be replaced: delete the earlier backups yourself`);
    return { serverId: randomBytes(4).toString('hex'), backups: [] };
  });
}

export type HistoryChange = (history: BackupHistory) => BackupHistory;

/**
 * Changes the record under a lock, because `backup --dismiss` writes it while the server runs.
 * @param lastKnown replaces a record that is missing or damaged
 */
export function updateHistory(
  dataFolder: string,
  lastKnown: BackupHistory,
  change: HistoryChange,
): Promise<BackupHistory> {
  return withFileLock(join(dataFolder, BACKUP_HISTORY_FILE), async () => {
    const stored = await readHistory(dataFolder).catch(() => undefined);
    // Parsing puts the fields into one order, for the comparison.
    const changed = historySchema.parse(change(stored ?? lastKnown));
    if (JSON.stringify(changed) !== JSON.stringify(stored)) await writeHistory(dataFolder, changed);
    return changed;
  });
}

export function writeHistory(dataFolder: string, history: BackupHistory): Promise<void> {
  return writeSecretFile(join(dataFolder, BACKUP_HISTORY_FILE), JSON.stringify(history), { replace: true });
}
