/**
 * A restore goes back in time on purpose. It gives the data folder a new restore id, which the next start adds to the
 * change record. That tells a restored folder from one that has gone back by accident.
 */

import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readText } from '../contents/secret-files.ts';
import type { RecordState } from './change-record.ts';

export const RESTORE_ID_FILE = 'last-restore';
/** Ends the id of a restore after which no archive matches the data folder, even if the folder lists it. */
export const ABANDONS_BACKUPS = '-abandons-backups';

/** Makes the restore that is staged in this folder count as accepted. */
export function stageRestoreId(staging: string, { abandonsBackups = false } = {}): Promise<void> {
  const id = `${randomUUID()}${abandonsBackups ? ABANDONS_BACKUPS : ''}`;
  return writeFile(join(staging, RESTORE_ID_FILE), id, { mode: 0o600 });
}

/** @returns the empty string for a folder that has never been restored */
export function readRestoreId(dataFolder: string): Promise<string> {
  return readText(join(dataFolder, RESTORE_ID_FILE));
}

/** `just-restored` lasts until the server has run with this record. */
export async function compareRestores(
  dataFolder: string,
  state: RecordState | undefined,
): Promise<'current' | 'just-restored' | 'before-a-restore' | 'no-record'> {
  const id = await readRestoreId(dataFolder);
  if (id !== '' && state?.restores.includes(id) !== true) return 'just-restored';
  if (state === undefined) return 'no-record';
  return state.restores.at(-1) === id ? 'current' : 'before-a-restore';
}
