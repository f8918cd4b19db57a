/** Fills the disk of a real MySQL server, and checks the heartbeats of the services that write to it. */

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import type { FastifyInstance } from 'fastify';
import { createLogger } from '../../../../app/platform/log/log.ts';
import { createDbwriterServer } from '../../../../app/services/dbwriter/server.ts';
import { query } from '../../../../app/services/syncstorage/mysql/database.ts';
import { setUpRecordsDatabase } from '../../../../app/services/syncstorage/mysql/schema.ts';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import { connectAsOperator } from '../../../../app/storage/mysql/connect.ts';
import { startWriterRole } from '../../../../app/storage/mysql/replication/writer-role.ts';
import { COLLATION } from '../../../../app/storage/mysql/server-check.ts';
import { openSession } from '../../../../app/storage/mysql/session.ts';
import { type MysqlServer, startMysqlServer } from '../../../../tools/mysql/server.ts';
import { until, waitWhile } from '../../../../tools/waiting.ts';
import { openMysqlStore } from '../../../support/mysql.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { NODE, START, serveStore } from '../../services/syncstorage/support/storage-service.ts';
import { accountOf } from '../records.ts';

jest.setTimeout(900_000);

/** Mounting requires root. CI runs as root, so it does not skip these tests. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can mount a small disk; run this file of tests as root\n');
const describeAsRoot = isRoot ? describe : describe.skip;

/** MySQL looks for free space only once a minute. */
const SLOW_POLLING = { timeoutMs: 240_000, intervalMs: 500 };
const REQUEST_TIMEOUT_SETTING = { MYSQL_REQUEST_MS_MAX: 6000 };
/** Far more rows than fit into the space that a table has already allocated. */
const WRITES_MAX = 5000;
const MIB = 1_048_576;

interface SmallDisk {
  readonly path: string;
  /** Writes a file that takes all remaining space. */
  fill(): Promise<void>;
  /** Deletes that file. */
  free(): Promise<void>;
}

/** A service that writes to MySQL. */
interface Service {
  readonly app: FastifyInstance;
  readonly logLines: readonly string[];
  /** Adds a row, and returns whether that succeeded. */
  tryWrite(): Promise<boolean>;
}

async function mountSmallDisk(cleanup: AsyncDisposableStack): Promise<SmallDisk> {
  const path = await mkdtemp(join(tmpdir(), 'picl-idp-test-'));
  cleanup.defer(() => rm(path, { recursive: true }));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'picl-idp-test', path]);
  cleanup.defer(() => {
    execFileSync('umount', ['--lazy', path]);
  });
  const filler = join(path, 'filler');
  return {
    path,
    fill: async () => {
      const { bavail, bsize } = await statfs(path);
      const freeBytes = bavail * bsize;
      await expect(writeFile(filler, Buffer.alloc(freeBytes + MIB))).rejects.toThrow('ENOSPC');
    },
    free: () => rm(filler),
  };
}

async function startMysqlOn(
  cleanup: AsyncDisposableStack,
  disk: SmallDisk,
  extraVariables: Readonly<Record<string, string>> = {},
): Promise<MysqlServer> {
  const variables = { innodb_redo_log_capacity: '16M', ...extraVariables };
  const server = await startMysqlServer({ parent: disk.path, variables });
  cleanup.defer(server.stop);
  return server;
}

async function startSyncStorage(cleanup: AsyncDisposableStack, server: MysqlServer): Promise<Service> {
  await query(server.operator.database, `create database sync collate ${COLLATION}`);
  const url = new URL('/sync', server.url).href;
  const operator = connectAsOperator(url, server.logins.operator);
  cleanup.defer(operator.close);
  await setUpRecordsDatabase(operator.database, server.logins.dbwriter);

  const settings = { ...server.settings('dbwriter'), ...REQUEST_TIMEOUT_SETTING, MYSQL_URL: url };
  const store = await openMysqlRecords({ settings, address: NODE, quotaBytes: undefined, log: SILENT });
  const logLines: string[] = [];
  const storage = serveStore(store, { ms: START }, { lines: logLines });
  cleanup.defer(storage.close);

  let uid = 0;
  const body = { payload: 'x'.repeat(100_000) };
  const tryWrite = async () => {
    uid += 1;
    const sendRequest = storage.user(uid);
    const response = await sendRequest('PUT', '/storage/tabs/a', { body });
    return response.status === 200;
  };
  return { app: storage.app, logLines, tryWrite };
}

async function startDbwriter(cleanup: AsyncDisposableStack, server: MysqlServer): Promise<Service> {
  const store = await openMysqlStore(server, REQUEST_TIMEOUT_SETTING);
  cleanup.defer(store.close);
  const logLines: string[] = [];
  const log = createLogger({ service: 'dbwriter', write: (line) => logLines.push(line) });
  const options = { callers: {}, url: 'http://127.0.0.1', writesMax: 1, now: Date.now, drainMs: 0 };
  const app = createDbwriterServer({ ...options, log, ping: store.ping });
  cleanup.defer(() => app.close());

  let accountNumber = 0;
  const tryWrite = () => {
    accountNumber += 1;
    return resolves(store.createAccount(accountOf(accountNumber), { replacesUid: undefined, events: [] }));
  };
  return { app, logLines, tryWrite };
}

/** Starts the role whose `ping` is the heartbeat of a dbwriter with replicas. It has no background work here. */
async function startIdleWriterRole(cleanup: AsyncDisposableStack, server: MysqlServer) {
  const settings = { ...server.settings('dbwriter'), ...REQUEST_TIMEOUT_SETTING };
  const stopWork = async () => undefined;
  const role = await startWriterRole({ settings, region: 'local', startWork: async () => stopWork, log: SILENT });
  cleanup.defer(role.stop);
  return role;
}

async function resolves(promise: Promise<unknown>): Promise<boolean> {
  const [result] = await Promise.allSettled([promise]);
  return result.status === 'fulfilled';
}

async function rejects(promise: Promise<unknown>): Promise<boolean> {
  return !(await resolves(promise));
}

async function heartbeatStatus({ app }: Service): Promise<number> {
  const response = await app.inject('/__heartbeat__');
  return response.statusCode;
}

async function loadBalancerHeartbeatStatus({ app }: Service): Promise<number> {
  const response = await app.inject('/__lbheartbeat__');
  return response.statusCode;
}

function untilHeartbeat(service: Service, status: number): Promise<void> {
  return waitWhile(SLOW_POLLING, async () => {
    if ((await heartbeatStatus(service)) === status) return undefined;
    return `timed out waiting for a heartbeat of ${status}. The log ends with:\n${service.logLines.slice(-2).join('')}`;
  });
}

/** A heartbeat's test write that waits for the lock of a blocked commit fails with error 1205, "Lock wait timeout". */
function untilLockWaitTimeout(service: Service): Promise<void> {
  const hasTimedOut = async () => {
    const status = await heartbeatStatus(service);
    return status === 503 && service.logLines.join().includes('Lock wait');
  };
  return until('a later test write', hasTimedOut, SLOW_POLLING);
}

async function writeUntilFailure(service: Service): Promise<void> {
  let writes = 0;
  while (await service.tryWrite()) {
    expect(writes).toBeLessThan(WRITES_MAX);
    writes += 1;
  }
}

/** Opens a snapshot, as a backup does. InnoDB then keeps deleted rows until `cleanup` runs. */
async function preventPurge(cleanup: AsyncDisposableStack, { url, logins }: MysqlServer): Promise<void> {
  const session = await openSession({ url, login: logins.operator, timeoutMs: 60_000, waitTimeoutSeconds: 900 });
  cleanup.defer(session.close);
  await session.query('set transaction isolation level repeatable read');
  await session.query('start transaction with consistent snapshot');
}

/** Moves `performance.now()` ahead until `cleanup` runs. */
function advanceMonotonicClock(cleanup: AsyncDisposableStack, offsetMs: number): void {
  const realNow = performance.now.bind(performance);
  const spy = jest.spyOn(performance, 'now').mockImplementation(() => realNow() + offsetMs);
  cleanup.defer(() => spy.mockRestore());
}

describeAsRoot('on a full disk', () => {
  test('heartbeats fail without traffic while the binary log blocks commits, and occupy few connections', async () => {
    await using cleanup = new AsyncDisposableStack();
    const disk = await mountSmallDisk(cleanup);
    const server = await startMysqlOn(cleanup, disk, { log_bin: 'binlog' });
    const services = [await startSyncStorage(cleanup, server), await startDbwriter(cleanup, server)];
    const role = await startIdleWriterRole(cleanup, server);
    for (const service of services) await untilHeartbeat(service, 200);

    await disk.fill();
    for (const service of services) {
      await untilHeartbeat(service, 503);
      expect(await loadBalancerHeartbeatStatus(service)).toBe(200);
      expect(service.logLines.join()).toContain('binary logs are not full');
    }
    for (const service of services) await untilLockWaitTimeout(service);
    await until('a dbwriter with replicas to fail', () => rejects(role.ping()), SLOW_POLLING);
    // One blocked connection for each of the two services, and one for the role.
    const threads = await query<{ State: string }>(server.operator.database, 'show processlist');
    expect(threads.filter(({ State }) => State === 'waiting for handler commit')).toHaveLength(3);

    await disk.free();
    for (const service of services) await untilHeartbeat(service, 200);
    await until('a dbwriter with replicas to recover', () => resolves(role.ping()), SLOW_POLLING);
    for (const service of services) expect(await service.tryWrite()).toBe(true);
  });

  test('heartbeats fail once a table cannot grow, and pass again without traffic', async () => {
    await using cleanup = new AsyncDisposableStack();
    const disk = await mountSmallDisk(cleanup);
    const server = await startMysqlOn(cleanup, disk);
    const services = [await startSyncStorage(cleanup, server), await startDbwriter(cleanup, server)];
    for (const service of services) expect(await service.tryWrite()).toBe(true);

    await disk.fill();
    for (const service of services) {
      await writeUntilFailure(service);
      expect(await heartbeatStatus(service)).toBe(503);
      expect(await loadBalancerHeartbeatStatus(service)).toBe(200);
      expect(service.logLines.join()).toContain('Its disk is full');
    }
    // Once the users' errors are old, the heartbeats' test writes fail by themselves.
    advanceMonotonicClock(cleanup, 60_000);
    for (const service of services) expect(await heartbeatStatus(service)).toBe(503);

    await disk.free();
    for (const service of services) {
      await untilHeartbeat(service, 200);
      expect(await service.tryWrite()).toBe(true);
    }
  });

  test('a large test write does not crash MySQL while the rows of earlier ones await their purge', async () => {
    await using cleanup = new AsyncDisposableStack();
    const disk = await mountSmallDisk(cleanup);
    const server = await startMysqlOn(cleanup, disk);
    // The services' first test writes then leave deleted rows behind.
    await preventPurge(cleanup, server);
    const services = [await startSyncStorage(cleanup, server), await startDbwriter(cleanup, server)];
    for (const service of services) await untilHeartbeat(service, 200);

    await disk.fill();
    for (const service of services) await writeUntilFailure(service);
    // Once the users' errors are a minute old, each heartbeat tries a large test write.
    advanceMonotonicClock(cleanup, 60_000);
    for (const service of services) expect(await heartbeatStatus(service)).toBe(503);

    expect(await query(server.operator.database, 'select 1 as isRunning')).toEqual([{ isRunning: 1 }]);
  });
});

test("the dbwriter's heartbeat fails while the server is read-only, and leaves no rows", async () => {
  await using cleanup = new AsyncDisposableStack();
  const server = await startMysqlServer();
  cleanup.defer(server.stop);
  const { database } = server.operator;
  const dbwriter = await startDbwriter(cleanup, server);

  await query(database, 'set global super_read_only = on');
  await untilHeartbeat(dbwriter, 503);
  expect(dbwriter.logLines.join()).toContain('SET GLOBAL read_only = OFF');

  await query(database, 'set global read_only = off');
  await untilHeartbeat(dbwriter, 200);
  expect(await query(database, 'select uid from mails')).toEqual([]);
});
