/**
 * The change record: a subfolder of the backup folder that holds what a server's archives lack. It has one file for each
 * changed account, the keyring, and a file that says how new the data folder is. Each file is replaced atomically, so
 * that other programs can copy the record at any time.
 */

import { type FileHandle, mkdir, readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { writeFileAtomically } from '../../../platform/files/atomic-file.ts';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { chownFromRoot, isRoot, ownerOfFolder } from '../../../platform/files/file-owner.ts';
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
  /** The record has every change above this number. Older ones are in all of the folder's archives, or were not noted. */
  completeAfter: z.int(),
  /** The ids of the restores after which the server has run, oldest first. */
  restores: z.array(z.string()).readonly(),
  /** The ids of the server's archives that hold something which the latest restore has undone. */
  abandonedBackups: z.array(z.string()).readonly(),
  serverUrl: z.string().optional(),
  /** Identifies the process that wrote this. */
  runId: z.string(),
  /** In ms since the epoch. */
  updatedAt: z.int(),
  /** Set if a server started on a folder that had gone back in time, because it could not read this record yet. */
  missed: z.object({ sign: z.string(), lastChange: z.int().optional() }).optional(),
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
  /** The uids whose files are damaged or unreadable. */
  readonly damaged: readonly string[];
}

export async function readChanges(record: string): Promise<RecordedChanges> {
  const changes: AccountChange[] = [];
  const damaged: string[] = [];
  for (const name of await readdir(record)) {
    const uid = CHANGE_FILE.exec(name)?.[1];
    if (uid === undefined) continue;
    const text = await readFile(join(record, name), 'utf8').catch(() => '');
    const change = changeSchema.safeParse(tryParseJson(text)).data;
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
  if ((await stat(record).catch(ignoreMissing)) !== undefined) return;
  await mkdir(record, { mode: 0o700 });
  chownFromRoot(record, ownerOfFolder(dirname(record)));
}

/** No call in it is synchronous, because the disk may hang. */
export function writeRecordFile(record: string, name: string, value: unknown): Promise<void> {
  const setAccess = async (file: FileHandle) => {
    const { uid, gid } = await stat(record);
    if (isRoot() && (await file.stat()).uid !== uid) await file.chown(uid, gid);
  };
  return writeFileAtomically(join(record, name), JSON.stringify(value), { mode: 0o600, isOnlyWriter: true, setAccess });
}
