/** Benchmarks of the Sync storage service on MySQL: against the plain driver, and with ten times the users. */

import { createWorkQueue } from '../../../app/platform/concurrency/work-queue.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import type { Context } from '../../../app/services/syncstorage/mysql/database.ts';
import { createReader } from '../../../app/services/syncstorage/mysql/reader.ts';
import { createWriteSlots } from '../../../app/services/syncstorage/mysql/write-slots.ts';
import { createWriter } from '../../../app/services/syncstorage/mysql/writer.ts';
import { toSyncTime } from '../../../app/services/syncstorage/times.ts';
import { openServicePool } from '../../../app/storage/mysql/connect.ts';
import type { Pool } from '../../../app/storage/mysql/pool.ts';
import type { Session } from '../../../app/storage/mysql/session.ts';
import { MYSQL_DEFAULTS } from '../../../app/storage/settings.ts';
import { openMysql } from '../../../app/storage/sql/dialect/mysql.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import type { SqlStatement } from '../mysql/bare-mysql.ts';
import type { Workbench } from '../workbench.ts';
import { startDriverBaseline } from '../workers.ts';
import { startStorage } from './environment.ts';
import { createDatabase } from './mysql-database.ts';
import {
  BATCH_RECORDS,
  CONNECTIONS,
  compareWorkload,
  INCREMENTAL_RECORDS,
  measureRate,
  readWorkload,
  recordsOf,
  SAMPLE_MS,
  USERS,
  uploadOnce,
  uploadWorkload,
  userIds,
  type Workload,
} from './workloads.ts';

const RECORDS_PER_USER = 300;
const WARM_UP_MS = 3000;

export const mysqlStorageWrite: Benchmark = {
  name: 'mysql.storage.write',
  targetRatio: 0.6,
  run: async (bench) => {
    const { storage, users, pool, driver } = await bench.shared(startWithDriver);
    await uploadOnce(storage, users, BATCH_RECORDS);
    const uploads = await Promise.all(userIds(users).map((uid) => recordUpload(pool, uid)));
    const measureBaseline = async () => {
      // Each replay needs a new timestamp, because MySQL skips an update that changes nothing.
      const sequences = uploads.map((statementsAt) => statementsAt(toSyncTime(Date.now())));
      return (await driver.run({ kind: 'once', sequences, inFlight: CONNECTIONS })).perSecond;
    };
    // Open the baseline's connections.
    await measureBaseline();
    const workload = uploadWorkload(storage, users, BATCH_RECORDS);
    return { ...(await compareWorkload(bench, measureBaseline, workload)), unit: 'batches/s' };
  },
};

export const mysqlStorageRead: Benchmark = {
  name: 'mysql.storage.read',
  targetRatio: 0.6,
  run: async (bench) => {
    const { storage, users, pool, driver } = await bench.shared(startWithDriver);
    const sequences = await Promise.all(userIds(users).map((uid) => recordRead(pool, uid)));
    const measureBaseline = async (ms = SAMPLE_MS) =>
      (await driver.run({ kind: 'repeat', sequences, inFlight: CONNECTIONS, ms: bench.ms(ms) })).perSecond;
    const reads = readWorkload(storage, users);
    await measureBaseline(WARM_UP_MS);
    await measureRate(bench, { ...reads, sampleMs: WARM_UP_MS });
    return { ...(await compareWorkload(bench, measureBaseline, reads)), unit: 'requests/s' };
  },
};

/** Compares two databases on one server. Reports reads or small uploads, whichever slow down more. */
export const mysqlStorageGrowth: Benchmark = {
  name: 'mysql.storage.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const start = async (users: number) => {
      bench.progress(`filling: ${users} users`);
      const mysql = await createDatabase(bench);
      const storage = await startStorage(bench, { users, recordsEach: bench.count(RECORDS_PER_USER), mysql });
      await uploadOnce(storage, users, INCREMENTAL_RECORDS);
      return { reads: readWorkload(storage, users), uploads: uploadWorkload(storage, users, INCREMENTAL_RECORDS) };
    };
    const small = await start(bench.count(USERS));
    const large = await start(bench.count(10 * USERS));
    const compare = async (kind: 'reads' | 'uploads') => {
      for (const workloads of [small, large]) await measureRate(bench, { ...workloads[kind], sampleMs: WARM_UP_MS });
      return compareWithBaseline(bench, {
        measureBaseline: () => measureRate(bench, fromRandomUser(small[kind])),
        measure: () => measureRate(bench, fromRandomUser(large[kind])),
      });
    };
    const reads = await compare('reads');
    const uploads = await compare('uploads');
    const details = [`reads: ${reads.ratio.toFixed(2)}, uploads: ${uploads.ratio.toFixed(2)}`];
    return { ...(reads.ratio < uploads.ratio ? reads : uploads), unit: 'requests/s', details };
  },
};

/** One measurement is too short to reach every user, so each starts with another. */
function fromRandomUser(workload: Workload): Workload {
  const first = Math.floor(Math.random() * workload.ready.length);
  return { ...workload, ready: [...workload.ready.slice(first), ...workload.ready.slice(0, first)] };
}

async function startWithDriver(bench: Workbench) {
  const mysql = await createDatabase(bench);
  const users = bench.count(USERS);
  const storage = await startStorage(bench, { users, recordsEach: BATCH_RECORDS, mysql });
  // The recordings of all users queue for this pool at once.
  const pool = await openServicePool({ ...mysql, MYSQL_REQUEST_MS_MAX: 60_000 }, { readOnly: false });
  bench.addCleanup(pool.close);
  const driver = startDriverBaseline(bench, 'mysql/bare-mysql.ts');
  await driver.run({ kind: 'connect', settings: mysql });
  return { storage, users, pool, driver };
}

/** @returns a function that gives the statements of the user's upload with another timestamp */
async function recordUpload(pool: Pool, uid: number): Promise<(time: number) => SqlStatement[]> {
  const { context, statements } = createRecorder(pool);
  const changes = recordsOf(uid, BATCH_RECORDS).map((record) => ({ ...record, ttl: undefined }));
  const upload = { changes, batch: undefined, isLast: true, check: () => undefined };
  const { modified } = await createWriter(context).upload({ uid, validAt: 0, collection: 'history' }, upload);
  return (time) => {
    const replaceTime = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(replaceTime);
      return value === modified ? time : value;
    };
    return statements.map((statement) => ({ ...statement, parameters: statement.parameters.map(replaceTime) }));
  };
}

/** Records one user's `info/collections`. Under load, the service sends this statement for several users at once. */
async function recordRead(pool: Pool, uid: number): Promise<SqlStatement[]> {
  const { context, statements } = createRecorder(pool);
  await createReader(context).collections({ uid, validAt: 0 }, undefined);
  return statements;
}

/** Creates a context for the store's operations that records each statement as it runs. */
function createRecorder(pool: Pool): { context: Context; statements: SqlStatement[] } {
  const statements: SqlStatement[] = [];
  const recording = (session: Session): Session => ({
    ...session,
    query: (text, parameters = []) => {
      statements.push({ method: 'query', text, parameters });
      return session.query(text, parameters);
    },
    execute: (text, parameters) => {
      statements.push({ method: 'execute', text, parameters });
      return session.execute(text, parameters);
    },
  });
  const connection = openMysql({ ...pool, use: (work) => pool.use((session) => work(recording(session))) });
  const queue = createWorkQueue({ runningMax: 1, waitingMax: 0, maxWaitMs: 0 });
  const clock = () => String(toSyncTime(Date.now()));
  const log = createLogger({ service: 'syncstorage', write: console.error });
  const writeSlots = createWriteSlots(MYSQL_DEFAULTS);
  const context = { connection, writeSlots, clock, log, quotaBytes: undefined, largeReads: queue, largeWrites: queue };
  return { statements, context };
}
