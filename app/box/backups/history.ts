/**
 * The record of the backups that this server has written. It is in the data folder, because the backup folder may be
 * shared with other servers and with the operator's own files. Only files that it lists are ever deleted.
 */

import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import type { Log } from '../../platform/log.ts';
import { writeSecretFile } from '../../platform/secret-file.ts';

export const BACKUP_HISTORY_FILE = 'scheduled-backups.json';

const backupSchema = z.object({
  name: z.string().regex(/^picl-idp-[\w+-]+\.tar\.gz$/),
  /** In ms since the epoch. */
  madeAt: z.int(),
  bytes: z.int(),
  pendingMigrations: z.string().optional(),
});
export type WrittenBackup = Readonly<z.infer<typeof backupSchema>>;

const historySchema = z.object({
  /** Distinguishes this server's files from those of others. */
  serverId: z.string().regex(/^[0-9a-f]{8}$/),
  /** The folder of the newest backup. */
  folder: z.string().optional(),
  /** In the order in which they were written. */
  backups: z.array(backupSchema).readonly(),
});
export type BackupHistory = Readonly<z.infer<typeof historySchema>>;

/** Reads the record. Without a usable one, it starts another, which leaves all existing backups alone. */
export async function readHistory(dataFolder: string, log: Log): Promise<BackupHistory> {
  const file = join(dataFolder, BACKUP_HISTORY_FILE);
  try {
    return historySchema.parse(JSON.parse(await readFile(file, 'utf8')));
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code !== 'ENOENT')
      log.warn({ err }, `${file} is unusable and will be replaced: delete the earlier backups yourself`);
    return { serverId: randomBytes(4).toString('hex'), backups: [] };
  }
}

export function writeHistory(dataFolder: string, history: BackupHistory): Promise<void> {
  return writeSecretFile(join(dataFolder, BACKUP_HISTORY_FILE), JSON.stringify(history), { replace: true });
}
