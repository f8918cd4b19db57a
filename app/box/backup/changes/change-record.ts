/**
 * The change record: a subfolder of the backup folder that holds what a server's archives lack. It has one file for each
 * changed account, the keyring, and a file that says how new the data folder is. Each file is replaced atomically, so
 * that other programs can copy the record at any time.
 */

import { mkdir, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { writeFileAtomically } from '../../../platform/files/atomic-file.ts';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { chownFromRoot, ownerOfFolder } from '../../../platform/files/file-owner.ts';
import { tryParseJson } from '../../../platform/text/json-depth.ts';
import type { AccountRow } from '../../../storage/sql/schema.ts';

export const STATE_FILE = 'state.json';
export const KEYRING_FILE = 'keyring.json';
const CHANGE_FILE = /^([0-9a-f]{32})\.json$/;

const accountSchema = z.object({
  uid: z.string(),
  normalizedEmail: z.string(),
  email: z.string(),
  verified: z.int(),
  generation: z.int(),
  keysChangedAt: z.int(),
  createdAt: z.int(),
  verifierVersion: z.int().transform((version) => version as AccountRow['verifierVersion']),
  authSalt: z.string(),
  sealedSecrets: z.string(),
  sealedEmailCode: z.string(),
  sealedUnlockCode: z.string().nullable(),
  sealedSecurity: z.string().nullable(),
  lockedAt: z.int().nullable(),
  locale: z.string().nullable(),
  deadAt: z.null(),
  spelling: z.string().nullable(),
  spellingGeneration: z.int().nullable(),
});
const changeSchema = z.object({ number: z.int(), uid: z.string(), account: accountSchema.optional() });

/** The latest change of one account. */
export interface AccountChange {
  /** From the table `accountChanges`. */
  readonly number: number;
  readonly uid: string;
  /** Undefined if the account was deleted. */
  readonly account?: AccountRow | undefined;
}

const stateSchema = z.object({
  /** The number of the latest account change. */
  lastChange: z.int(),
  /** The latest Sync timestamp. */
  lastSyncWrite: z.int(),
  /** The changes up to this number were removed, because every archive of the folder had them. */
  prunedUpTo: z.int(),
  /** The ids of the restores after which the server has run, oldest first. See going-back.ts. */
  acceptances: z.array(z.string()).readonly(),
  /** The ids of the server's archives that the latest of those restores has left behind. */
  abandonedBackups: z.array(z.string()).readonly(),
  serverUrl: z.string().optional(),
});
export type RecordState = Readonly<z.infer<typeof stateSchema>>;

export function changeRecordPath(backupFolder: string, serverId: string): string {
  return join(backupFolder, `picl-idp-${serverId}-changes`);
}

export function changeFileName(uid: string): string {
  return `${uid}.json`;
}

/** @returns undefined if the file is missing or damaged */
export async function readState(record: string): Promise<RecordState | undefined> {
  const text = await readFile(join(record, STATE_FILE), 'utf8').catch(ignoreMissing);
  return stateSchema.safeParse(tryParseJson(text ?? '')).data;
}

interface RecordedChanges {
  readonly changes: readonly AccountChange[];
  /** The uids whose files are damaged. */
  readonly damaged: readonly string[];
}

export async function readChanges(record: string): Promise<RecordedChanges> {
  const changes: AccountChange[] = [];
  const damaged: string[] = [];
  for (const name of await readdir(record)) {
    const uid = CHANGE_FILE.exec(name)?.[1];
    if (uid === undefined) continue;
    const change = changeSchema.safeParse(tryParseJson(await readFile(join(record, name), 'utf8'))).data;
    if (change?.uid === uid && (change.account?.uid ?? uid) === uid) changes.push(change);
    else damaged.push(uid);
  }
  return { changes: changes.sort((one, other) => one.number - other.number), damaged };
}

/** On a server's first day, its only archive has no users, and all of them are in the record. */
export async function hasRecordedAccounts(backupFolder: string, serverId: string | undefined): Promise<boolean> {
  if (serverId === undefined) return false;
  const recorded = await readChanges(changeRecordPath(backupFolder, serverId)).catch(ignoreMissing);
  return recorded?.changes.some(({ account }) => account !== undefined) === true;
}

/** Does not create the backup folder, whose disk may not be mounted. */
export async function createRecord(record: string): Promise<void> {
  try {
    await mkdir(record, { mode: 0o700 });
    chownFromRoot(record, ownerOfFolder(dirname(record)));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}

export async function writeRecordFile(record: string, name: string, value: unknown): Promise<void> {
  const file = join(record, name);
  await writeFileAtomically(file, JSON.stringify(value), { mode: 0o600, isOnlyWriter: true });
  chownFromRoot(file, ownerOfFolder(record));
}
