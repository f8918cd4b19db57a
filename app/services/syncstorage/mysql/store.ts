/** The record store on MySQL, which any number of instances can share. */

import { createWorkQueue } from '../../../platform/concurrency/work-queue.ts';
import type { Log } from '../../../platform/log/log.ts';
import { createLazyStore, openAtStart } from '../../../storage/lazy-store.ts';
import { type MysqlSettings, openServicePool } from '../../../storage/mysql/connect.ts';
import { hasErrno } from '../../../storage/mysql/errors.ts';
import { withFix } from '../../../storage/mysql/fixes.ts';
import { isWritable, type Session } from '../../../storage/mysql/session.ts';
import { openMysql } from '../../../storage/sql/dialect/mysql.ts';
import type { RecordStore, Target, Task, Upload } from '../ports.ts';
import { readOnlyError } from './access.ts';
import { clean } from './cleaner.ts';
import { type Context, query } from './database.ts';
import { createPageReader } from './lists.ts';
import { createReader } from './reader.ts';
import { assertRecordsDatabase } from './schema.ts';
import { createSignOutTable, watchSignOuts } from './sign-outs.ts';
import { createUploadProbe } from './upload-probe.ts';
import { createWriteSlots, ROW_LOCK_WAIT_SECONDS } from './write-slots.ts';
import { createWriter } from './writer.ts';

/** `unix_timestamp(now(2))` is ambiguous when daylight saving time ends in the server's time zone. */
const DATABASE_CLOCK = "(timestampdiff(microsecond, '1970-01-01', utc_timestamp(2)) div 10000)";
/** Large reads, and large writes, that run at once. With two, one user cannot occupy a queue. */
const LARGE_STATEMENTS_MAX = 2;
/** The server's or the user's connections are used up. */
const CONNECTION_LIMIT_ERRNOS = [1040, 1203, 1226];

interface MysqlOptions {
  readonly settings: MysqlSettings;
  /** This node's URL. */
  readonly address: string;
  readonly quotaBytes: number | undefined;
  readonly log: Log;
  /** Hundredths of a second since the epoch. @default - the database's clock, on which all instances agree */
  readonly now?: () => number;
  /** @default performance.now */
  readonly elapsedMs?: () => number;
}

/** Also succeeds if the database is down or unusable. The store then logs why, and its operations fail until it is fixed. */
export async function openMysqlRecords(options: MysqlOptions): Promise<RecordStore> {
  const { address, quotaBytes, log } = options;
  const store = createLazyStore(() => connect(options), { now: Date.now, log });
  await openAtStart(store);
  const signOuts = watchSignOuts(store, options.elapsedMs);
  const hasSignOut = asTask(store.hasSignOut);
  return {
    users: {
      collections: asTask(store.collections),
      counts: asTask(store.counts),
      usage: asTask(store.usage),
      record: asTask(store.record),
      page: asTask(store.page),
      upload: asTask(store.upload),
      delete: asTask(store.delete),
      deleteAll: asTask(store.deleteAll),
      readLease: asTask(store.readLease),
      updateLease: asTask(store.updateLease),
    },
    // A lazy store is a proxy, whose methods cannot be spread.
    admin: Object.create(store, { signOut: { value: signOuts.signOut } }),
    *isSignedOut(sessionId) {
      return signOuts.mayBeSignedOut(sessionId) && (yield* hasSignOut(sessionId));
    },
    addresses: [address],
    quotaBytes,
  };
}

async function connect({ settings, quotaBytes, log, now }: MysqlOptions) {
  const pool = await openServicePool(settings, {
    readOnly: false,
    checkSession: assertWriter,
    rowLockWaitSeconds: ROW_LOCK_WAIT_SECONDS,
  });
  const connection = openMysql(pool);
  await assertRecordsDatabase(connection.database).catch((error: unknown) => {
    pool.close();
    throw withFix(error);
  });
  const queueLimits = {
    runningMax: LARGE_STATEMENTS_MAX,
    waitingMax: settings.MYSQL_WAITING_MAX,
    maxWaitMs: settings.MYSQL_REQUEST_MS_MAX / 2,
  };
  const context: Context = {
    connection,
    writeSlots: createWriteSlots(settings),
    quotaBytes,
    log,
    clock: () => String(now?.() ?? DATABASE_CLOCK),
    largeReads: createWorkQueue(queueLimits),
    largeWrites: createWorkQueue(queueLimits),
  };
  const writer = createWriter(context);
  const probe = createUploadProbe(context);
  return {
    ...createReader(context),
    ...writer,
    ...createSignOutTable(context),
    upload: (target: Target, upload: Upload) =>
      writer.upload(target, upload).catch((error: unknown) => {
        probe.noteFailure(error);
        throw error;
      }),
    page: createPageReader(context),
    clean: () => clean(context),
    ping: async () => {
      await probe.check().catch(throwWithFix);
      // The probe's result may be several seconds old.
      await pool.use(assertWriter);
      await query(connection.database, 'select uid from users limit 1').catch(throwWithFix);
    },
    close: connection.close,
  };
}

async function assertWriter(session: Session): Promise<void> {
  if (await isWritable(session)) return;
  session.close();
  throw readOnlyError();
}

function throwWithFix(error: unknown): never {
  // The probe wraps MySQL's error.
  const { cause = error } = error as Error;
  if (!CONNECTION_LIMIT_ERRNOS.some((errno) => hasErrno(cause, errno))) throw withFix(error);
  const fix = 'lower SYNCSTORAGE_MYSQL_CONNECTIONS_MAX, or raise max_connections and max_user_connections';
  throw new Error(`MySQL allows no more connections: ${fix}`, { cause: error });
}

function asTask<Input extends unknown[], Result>(operation: (...input: Input) => Promise<Result>) {
  return function* (...input: Input): Task<Result> {
    let result: Result | undefined;
    yield operation(...input).then((value) => {
      result = value;
    }, throwWithFix);
    return result as Result;
  };
}
