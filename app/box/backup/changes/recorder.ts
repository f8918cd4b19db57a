/** Keeps the change record up to date while a box runs. It polls the databases, so no request waits for the backup disk. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../../platform/log/log.ts';
import { explain } from '../../../platform/text/explain.ts';
import { keyringSecret } from '../../../services/dbwriter/keyring.ts';
import { KEYRING, readSecretFile } from '../contents/secret-files.ts';
import { readServerId, readServerUrl } from '../contents/server.ts';
import {
  type AccountChange,
  changeFileName,
  changeRecordPath,
  createRecord,
  KEYRING_FILE,
  type RecordState,
  readChanges,
  readState,
  STATE_FILE,
  writeRecordFile,
} from './change-record.ts';
import { readAccounts, readChangesAfter, readLastChange, readLastSyncWrite } from './data-position.ts';
import { listAbandonedBackups, listArchivesOf, readAcceptance } from './going-back.ts';

const POLL_INTERVAL_MS = 2000;
const POLLS_PER_SYNC_NOTE = 30;
/** How long a shutdown waits for the backup disk. */
const STOP_TIMEOUT_MS = 5000;
/** The number of accounts that one query reads, during which no request is served. */
const PAGE_ROWS = 200;
/** A data folder from before this many restores is taken for a restored one. */
const ACCEPTANCES_MAX = 100;

export interface RecorderOptions {
  readonly dataFolder: string;
  readonly backupFolder: string;
  /** False if the accounts are in MySQL. The record then notes only the Sync writes. */
  readonly hasAccounts: boolean;
  /** False with an external storage node. */
  readonly hasRecords: boolean;
  /** @throws if the databases must not be read */
  readonly checkDatabases: () => void;
  /** @throws if the backup folder must not be written to */
  readonly checkFolder: () => Promise<void>;
  /** Returns the name of the newest scheduled backup, without accessing the disk. */
  readonly newestBackup: () => string | undefined;
  readonly backUpNow: () => void;
  readonly log: Log;
}

interface RecorderFailure {
  readonly at: number;
  readonly error: unknown;
}

export interface Recorder {
  /** Brings the record up to date, after any attempt that is under way. It never rejects. */
  flush(): Promise<void>;
  /** Returns why the latest attempt has failed, or undefined if it has succeeded. */
  failure(): RecorderFailure | undefined;
  start(): void;
  stop(): Promise<void>;
}

export function createRecorder(options: RecorderOptions): Recorder {
  const { dataFolder, backupFolder, hasAccounts } = options;
  let timer: NodeJS.Timeout | undefined;
  let isRunning = false;
  let latestAttempt = Promise.resolve();
  let failure: RecorderFailure | undefined;
  let lastSyncWrite = 0;
  /** What the latest successful attempt saw. While that stays the same, the backup disk can sleep. */
  let recorded: Seen | undefined;

  const record = async () => {
    const lastChange = hasAccounts ? (readLastChange(dataFolder) ?? 0) : 0;
    const seen = { lastChange, lastSyncWrite, newestBackup: options.newestBackup() };
    if (isDeepStrictEqual(seen, recorded)) return;
    // A server has no id, and nothing to restore, before its first backup.
    const serverId = await readServerId(dataFolder);
    if (serverId === undefined) return;
    await options.checkFolder();
    const update = { serverId, record: changeRecordPath(backupFolder, serverId), seen, recorded };
    const { abandonedBackups } = await updateRecord(options, update);
    if (recorded === undefined && abandonedBackups.length > 0) {
      // The next restore would otherwise choose an archive that has what the last one undid.
      const [newest] = await listArchivesOf(backupFolder, serverId);
      if (abandonedBackups.includes(newest?.manifest.id ?? '')) options.backUpNow();
    }
    recorded = seen;
  };

  const sampleSyncWrite = () => {
    if (options.hasRecords) lastSyncWrite = readLastSyncWrite(dataFolder) ?? 0;
  };

  const reportFailure = (error: unknown) => {
    if (failure === undefined) options.log.error({ reason: explain(error) }, 'changes are not being recorded');
    failure = { at: Date.now(), error };
  };

  const attempt = (...steps: readonly (() => unknown)[]) => {
    const run = async () => {
      options.checkDatabases();
      for (const step of steps) await step();
      failure = undefined;
    };
    latestAttempt = latestAttempt.then(run).catch(reportFailure);
    return latestAttempt;
  };

  const poll = async (count: number) => {
    // A write is visible just before it is durable, so a sample is noted one poll later. A power failure could
    // otherwise leave the record ahead of the database.
    await (count % POLLS_PER_SYNC_NOTE === 0 ? attempt(record, sampleSyncWrite) : attempt(record));
    if (isRunning) timer = setTimeout(poll, POLL_INTERVAL_MS, count + 1);
  };

  const flush = () => attempt(sampleSyncWrite, record);

  return {
    flush,
    failure: () => failure,
    start: () => {
      isRunning = true;
      void attempt(sampleSyncWrite).then(() => poll(1));
    },
    stop: async () => {
      if (!isRunning) return;
      isRunning = false;
      clearTimeout(timer);
      await withTimeout(flush(), STOP_TIMEOUT_MS).catch(reportFailure);
    },
  };
}

interface Seen extends Pick<RecordState, 'lastChange' | 'lastSyncWrite'> {
  readonly newestBackup: string | undefined;
}

interface Update {
  readonly serverId: string;
  /** The record's path. */
  readonly record: string;
  readonly seen: Seen;
  readonly recorded: Seen | undefined;
}

/** The state is read each time, because the operator may have swapped the disk. It is written last. */
async function updateRecord(options: RecorderOptions, update: Update): Promise<RecordState> {
  const { dataFolder, hasAccounts } = options;
  const { record, seen, recorded } = update;
  await createRecord(record);
  const stored = await readState(record);
  const acceptance = await readAcceptance(dataFolder);
  let state = stored?.acceptances.at(-1) === acceptance ? stored : await takeOver(options, update, stored);
  if (recorded === undefined || seen.newestBackup !== recorded.newestBackup)
    state = await prune(options, update, state);

  if (hasAccounts) {
    await copyKeyring(dataFolder, record);
    let after = state.lastChange;
    while (after < seen.lastChange) {
      const changes = readChangesAfter(dataFolder, after, PAGE_ROWS);
      for (const change of changes) await writeRecordFile(record, changeFileName(change.uid), change);
      after = changes.at(-1)?.number ?? seen.lastChange;
    }
  }
  const { lastChange, lastSyncWrite } = seen;
  const updated = { ...state, lastChange, lastSyncWrite, serverUrl: await readServerUrl(dataFolder) };
  if (!isDeepStrictEqual(updated, stored)) await writeRecordFile(record, STATE_FILE, updated);
  return updated;
}

/** Starts a record, or makes one follow a restored folder. The changes that the restore has skipped are removed. */
async function takeOver(
  { dataFolder, backupFolder, hasAccounts }: RecorderOptions,
  { serverId, record, seen }: Update,
  stored: RecordState | undefined,
): Promise<RecordState> {
  const { changes } = await readChanges(record);
  const accounts = hasAccounts ? readAccounts(dataFolder, changes) : undefined;
  const isTrue = ({ uid, account }: AccountChange) => hasAccounts && isDeepStrictEqual(account, accounts?.get(uid));
  for (const change of changes) if (!isTrue(change)) await rm(join(record, changeFileName(change.uid)));

  const abandonedBackups = await listAbandonedBackups(dataFolder, backupFolder, serverId);
  const acceptance = await readAcceptance(dataFolder);
  const earlier = stored?.acceptances.filter((id) => id !== acceptance) ?? [];
  const acceptances = [...earlier, acceptance].slice(-ACCEPTANCES_MAX);
  const prunedUpTo = Math.min(stored?.prunedUpTo ?? 0, seen.lastChange);
  return { lastChange: prunedUpTo, lastSyncWrite: 0, prunedUpTo, acceptances, abandonedBackups };
}

/** Removes the changes that every archive has. Damaged files are removed too, and are then written again. */
async function prune(
  { backupFolder }: RecorderOptions,
  { serverId, record }: Update,
  state: RecordState,
): Promise<RecordState> {
  const archives = await listArchivesOf(backupFolder, serverId);
  const inEveryArchive =
    archives.length === 0 ? 0 : Math.min(...archives.map(({ manifest }) => manifest.lastChange ?? 0));
  const prunedUpTo = Math.max(state.prunedUpTo, inEveryArchive);
  const { changes, damaged } = await readChanges(record);
  const expired = changes.filter(({ number }) => number <= prunedUpTo).map(({ uid }) => uid);
  for (const uid of [...expired, ...damaged]) await rm(join(record, changeFileName(uid)));
  const lastChange = damaged.length > 0 ? prunedUpTo : Math.max(state.lastChange, prunedUpTo);
  return { ...state, prunedUpTo, lastChange };
}

/** A changed account may be encrypted with a key that no archive has. */
async function copyKeyring(dataFolder: string, record: string): Promise<void> {
  const keyring = await readSecretFile(join(dataFolder, KEYRING), keyringSecret);
  const copy = await readSecretFile(join(record, KEYRING_FILE), keyringSecret);
  if (keyring !== undefined && !isDeepStrictEqual(keyring, copy)) await writeRecordFile(record, KEYRING_FILE, keyring);
}
