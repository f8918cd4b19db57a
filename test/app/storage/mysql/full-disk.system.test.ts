/** Fills the disk of a real MySQL server, and checks the heartbeats of the services that write to it. */

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import type { FastifyInstance } from 'fastify';
import { createLogger } from '../../../../app/platform/log.ts';
import { createDbwriterServer } from '../../../../app/services/dbwriter/server.ts';
import { query } from '../../../../app/services/syncstorage/mysql/database.ts';
import { setUpRecordsDatabase } from '../../../../app/services/syncstorage/mysql/schema.ts';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import { connectAsOperator } from '../../../../app/storage/mysql/connect.ts';
import { startWriterRole } from '../../../../app/storage/mysql/replication/writer-role.ts';
import { COLLATION } from '../../../../app/storage/mysql/server-check.ts';
import { type MysqlServer, startMysqlServer } from '../../../../tools/mysql/server.ts';
import { openMysqlStore } from '../../../support/mysql.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { until } from '../../../support/until.ts';
import { NODE, START, serveStore } from '../../services/syncstorage/support/storage-service.ts';
import { accountOf } from '../records.ts';

jest.setTimeout(900_000);

/** Mounting requires root. CI runs as root, so it does not skip these tests. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can mount a small disk; run this file of tests as root\n');

/** MySQL looks for free space once a minute. */
const PATIENT = { timeoutMs: 240_000, everyMs: 500 };
const DEADLINE = { MYSQL_REQUEST_MS_MAX: 6000 };
const WRITES_MAX = 5000;

async function startOnSmallDisk(cleanup: AsyncDisposableStack, variables: Readonly<Record<string, string>>) {
  const disk = cleanup.adopt(await mkdtemp(join(tmpdir(), 'picl-idp-test-')), (path) => rm(path, { recursive: true }));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'picl-idp-test', disk]);
  cleanup.defer(() => void execFileSync('umount', ['--lazy', disk]));
  const server = await startMysqlServer({ parent: disk, variables: { innodb_redo_log_capacity: '16M', ...variables } });
  cleanup.defer(server.stop);
  const filler = join(disk, 'filler');
  const fill = async () => {
    const { bavail, bsize } = await statfs(disk);
    await expect(writeFile(filler, Buffer.alloc(bavail * bsize + 1_048_576))).rejects.toThrow('ENOSPC');
  };
  return { server, fill, free: () => rm(filler) };
}

/** Each service has a `write` that adds a row, and returns whether it succeeded. */
async function startStorage(cleanup: AsyncDisposableStack, server: MysqlServer) {
  await query(server.operator.database, `create database sync collate ${COLLATION}`);
  const url = new URL('/sync', server.url).href;
  const admin = cleanup.adopt(connectAsOperator(url, server.logins.operator), ({ close }) => close());
  await setUpRecordsDatabase(admin.database, server.logins.dbwriter);
  const settings = { ...server.settings('dbwriter'), ...DEADLINE, MYSQL_URL: url };
  const store = await openMysqlRecords({ settings, address: NODE, quotaBytes: undefined, log: SILENT });
  const lines: string[] = [];
  const { app, user } = cleanup.adopt(serveStore(store, { ms: START }, { lines }), ({ close }) => close());
  let uid = 0;
  const body = { payload: 'x'.repeat(100_000) };
  return { app, lines, write: async () => (await user(++uid)('PUT', '/storage/tabs/a', { body })).status === 200 };
}

async function startDbwriter(cleanup: AsyncDisposableStack, server: MysqlServer) {
  const store = cleanup.adopt(await openMysqlStore(server, DEADLINE), ({ close }) => close());
  const lines: string[] = [];
  const log = createLogger({ service: 'dbwriter', write: (line) => void lines.push(line) });
  const options = { callers: {}, url: 'http://127.0.0.1', writesMax: 1, now: Date.now, drainMs: 0 };
  const app = createDbwriterServer({ ...options, log, ping: store.ping });
  cleanup.defer(() => app.close());
  let number = 0;
  const write = () =>
    store.createAccount(accountOf(++number), { replacesUid: undefined, events: [] }).then(
      () => true,
      () => false,
    );
  return { app, lines, write };
}

const statusOf = async (app: FastifyInstance, path = '/__heartbeat__') => (await app.inject(path)).statusCode;
const untilHeartbeat = (app: FastifyInstance, status: number) =>
  until(`a heartbeat of ${status}`, async () => (await statusOf(app)) === status, PATIENT);

(isRoot ? describe : describe.skip)('on a full disk', () => {
  test('heartbeats fail without traffic while the binary log blocks commits, and occupy few connections', async () => {
    await using cleanup = new AsyncDisposableStack();
    const { server, fill, free } = await startOnSmallDisk(cleanup, { log_bin: 'binlog' });
    const services = [await startStorage(cleanup, server), await startDbwriter(cleanup, server)];
    const settings = { ...server.settings('dbwriter'), ...DEADLINE };
    const startWork = async () => async () => undefined;
    const role = await startWriterRole({ settings, region: 'local', startWork, log: SILENT });
    cleanup.defer(role.stop);
    for (const { app } of services) await untilHeartbeat(app, 200);

    await fill();
    for (const { app, lines } of services) {
      await untilHeartbeat(app, 503);
      expect(await statusOf(app, '/__lbheartbeat__')).toBe(200);
      expect(lines.join()).toContain('binary logs are not full');
    }
    // A test write that waits for the lock of a blocked commit fails with error 1205.
    for (const { app, lines } of services)
      await until(
        'a later test write',
        async () => (await statusOf(app)) === 503 && /Lock wait/.test(lines.join()),
        PATIENT,
      );
    const hasFailed = () => role.ping().then(() => false, Boolean);
    await until('a dbwriter with replicas to fail', hasFailed, PATIENT);
    const threads = await query<{ State: string }>(server.operator.database, 'show processlist');
    expect(threads.filter(({ State }) => State === 'waiting for handler commit')).toHaveLength(3);

    await free();
    for (const { app } of services) await untilHeartbeat(app, 200);
    await until('a dbwriter with replicas to recover', async () => !(await hasFailed()), PATIENT);
    for (const { write } of services) expect(await write()).toBe(true);
  });

  test('heartbeats fail once a table cannot grow, and pass again without traffic', async () => {
    await using cleanup = new AsyncDisposableStack();
    const { server, fill, free } = await startOnSmallDisk(cleanup, {});
    const services = [await startStorage(cleanup, server), await startDbwriter(cleanup, server)];
    for (const { write } of services) expect(await write()).toBe(true);

    await fill();
    for (const { app, lines, write } of services) {
      for (let writes = 0; await write(); writes += 1) expect(writes).toBeLessThan(WRITES_MAX);
      expect([await statusOf(app), await statusOf(app, '/__lbheartbeat__')]).toEqual([503, 200]);
      expect(lines.join()).toContain('Its disk is full');
    }
    // Once the users' errors are old, the test writes fail by themselves.
    const now = performance.now.bind(performance);
    const clock = jest.spyOn(performance, 'now').mockImplementation(() => now() + 60_000);
    cleanup.defer(() => clock.mockRestore());
    for (const { app } of services) expect(await statusOf(app)).toBe(503);

    await free();
    for (const { app, write } of services) {
      await untilHeartbeat(app, 200);
      expect(await write()).toBe(true);
    }
  });
});

test("the dbwriter's heartbeat fails while the server is read-only, and leaves no rows", async () => {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await startMysqlServer(), ({ stop }) => stop());
  const { operator } = server;
  const { app, lines } = await startDbwriter(cleanup, server);
  await query(operator.database, 'set global super_read_only = on');
  await untilHeartbeat(app, 503);
  expect(lines.join()).toContain('SET GLOBAL read_only = OFF');
  await query(operator.database, 'set global read_only = off');
  await untilHeartbeat(app, 200);
  expect(await query(operator.database, 'select uid from mails')).toEqual([]);
});
