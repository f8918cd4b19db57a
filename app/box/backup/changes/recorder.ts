/** Keeps the change record up to date while a box runs. It polls the databases, so no request waits for the backup disk. */

import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../../platform/log/log.ts';
import { explain } from '../../../platform/text/explain.ts';
import { readServerId } from '../contents/server.ts';
import { readLastChange, readLastSyncWrite } from './data-position.ts';
import { listArchivesOf } from './going-back.ts';
import { type RecordedServer, updateRecord } from './update-record.ts';

const POLL_INTERVAL_MS = 2000;
const POLLS_PER_SYNC_NOTE = 30;
/** How long a shutdown waits for the backup disk. */
const STOP_TIMEOUT_MS = 5000;

export interface RecorderOptions extends RecordedServer {
  /** False with an external storage node. */
  readonly hasSyncData: boolean;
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
  let lastSeen: Readonly<Record<string, unknown>> | undefined;
  const runId = randomUUID();

  const record = async (isForced = false) => {
    const lastChange = hasAccounts ? (readLastChange(dataFolder) ?? 0) : 0;
    const newestBackup = options.newestBackup();
    const seen = { lastChange, lastSyncWrite, newestBackup };
    if (!isForced && isDeepStrictEqual(seen, lastSeen)) return;
    // A server has no id, and nothing to restore, before its first backup.
    const serverId = await readServerId(dataFolder);
    if (serverId === undefined) return;
    await options.checkFolder();
    const prunes = lastSeen === undefined || lastSeen['newestBackup'] !== newestBackup;
    const { abandonedBackups } = await updateRecord({ ...options, lastChange, lastSyncWrite, serverId, runId, prunes });
    // The next restore would otherwise choose an archive that has what the last one undid.
    if (lastSeen === undefined && (await isNewestAmong(abandonedBackups, backupFolder, serverId))) options.backUpNow();
    lastSeen = seen;
  };

  const sampleSyncWrite = () => {
    if (options.hasSyncData) lastSyncWrite = readLastSyncWrite(dataFolder) ?? 0;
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

  return {
    flush: () => attempt(sampleSyncWrite, record),
    failure: () => failure,
    start: () => {
      isRunning = true;
      void attempt(sampleSyncWrite).then(() => poll(1));
    },
    stop: async () => {
      if (!isRunning) return;
      isRunning = false;
      clearTimeout(timer);
      // A copy of this server may have written the record meanwhile, and would stop the next start.
      const lastAttempt = attempt(sampleSyncWrite, () => record(true));
      await withTimeout(lastAttempt, STOP_TIMEOUT_MS).catch(reportFailure);
    },
  };
}

async function isNewestAmong(ids: readonly string[], backupFolder: string, serverId: string): Promise<boolean> {
  const [newest] = await listArchivesOf(backupFolder, serverId);
  return newest !== undefined && ids.includes(newest.manifest.id);
}
