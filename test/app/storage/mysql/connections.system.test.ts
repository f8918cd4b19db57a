/** Tests MySQL connections: TLS, logins, limits, and servers or networks that fail. */

import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { createCa } from '../../../../app/platform/certificates/certificates.ts';
import { connectAsOperator, connectMysql, type MysqlSettings } from '../../../../app/storage/mysql/connect.ts';
import { ensureRole, type MysqlRole } from '../../../../app/storage/mysql/roles.ts';
import { openSession } from '../../../../app/storage/mysql/session.ts';
import { createBatchedInsert } from '../../../../app/storage/sql/batched-insert.ts';
import type { SqlConnection } from '../../../../app/storage/sql/dialect/dialect.ts';
import { createTransactionRunner } from '../../../../app/storage/sql/unavailable.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { useMysql } from '../../../support/mysql.ts';
import { accountOf, sessionOf } from '../records.ts';

const server = useMysql();
const cleanUps: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
});

async function run(statement: string, { database }: Pick<SqlConnection, 'database'> = server().operator) {
  return (await sql.raw<Record<string, unknown>>(statement).execute(database)).rows;
}

async function open(role: MysqlRole, changes: Partial<MysqlSettings> = {}) {
  const settings = { ...server().settings(role), MYSQL_REQUEST_MS_MAX: 60_000, ...changes };
  const connection = await connectMysql(settings, { readOnly: role !== 'dbwriter' });
  cleanUps.push(connection.close);
  return connection;
}

/** A proxy that can drop the server's responses, or close the connection when one arrives. */
async function startProxy(host = '127.0.0.1') {
  const proxy = { url: '', onResponse: 'forward' as 'forward' | 'drop' | 'close' };
  const listener = createServer((client: Socket) => {
    const upstream = connect(server().port, '127.0.0.1');
    client.pipe(upstream, { end: false });
    upstream.on('data', (data) => {
      if (proxy.onResponse === 'forward') client.write(data);
      if (proxy.onResponse === 'close') client.destroy();
    });
    for (const socket of [client, upstream]) {
      socket.on('error', () => undefined);
      cleanUps.push(() => socket.destroy());
    }
  }).listen(0, host);
  await once(listener, 'listening');
  cleanUps.push(() => listener.close());
  proxy.url = `mysql://${host}:${(listener.address() as AddressInfo).port}/picl`;
  return proxy;
}

describe('TLS', () => {
  const tryLogin = (url: string, changes: object) => {
    const connection = connectAsOperator(url, { ...server().logins.webhead, ...changes });
    return run('select 1 as one', connection).finally(connection.close);
  };

  test('a certificate from another CA is rejected', async () => {
    for (const authorityPem of [(await createCa('other', Date.now())).certificatePem, undefined])
      await expect(tryLogin(server().url, { authorityPem })).rejects.toThrow('unable to verify');
  });

  test("the certificate must contain the URL's host, or else the configured name", async () => {
    const { url } = await startProxy('127.0.0.2');
    await expect(tryLogin(url, {})).rejects.toThrow("127.0.0.2 is not in the cert's list");
    await expect(tryLogin(url, { serverName: 'other.test' })).rejects.toThrow('does not match');
    expect(await tryLogin(url, { serverName: 'mysql.test' })).toEqual([{ one: 1 }]);
  });
});

describe('logins', () => {
  test.each<[MysqlRole, string]>([
    ['webhead', 'delete from sessions'],
    ['webhead', 'select * from users'],
    ['tokenserver', 'delete from users'],
    ['tokenserver', 'select * from accounts'],
    ['tokenserver', 'update sessions set deadAt = null'],
    ['dbwriter', 'drop table accounts'],
    ['dbwriter', 'delete from migrations'],
  ])('a %s cannot %s', async (role, statement) => {
    await expect(run(statement, await open(role))).rejects.toThrow('command denied');
  });

  test('a new password is picked up without a restart', async () => {
    const file = join(server().folder, 'rotated.json');
    const setPassword = async (password: string) => {
      const login = { ...server().logins.webhead, username: 'rotated', password };
      await ensureRole(server().operator.database, 'webhead', login);
      await writeFile(file, JSON.stringify(login), { mode: 0o600 });
    };
    await setPassword('first');
    const connection = await open('webhead', { MYSQL_ROLE_SECRET: `file:${file}` });
    await setPassword("sécond'?");
    const ids = await Promise.all([1, 2].map(() => run('select connection_id()', connection)));
    expect(ids[0]).not.toEqual(ids[1]);
  });
});

describe('failures', () => {
  const insert = (name: string) => `insert into counters values ('${name}', 1)`;
  const count = async (name: string) => (await run(`select * from counters where name = '${name}'`)).length;

  test('a read-only error replaces all idle connections, so that the next write reaches the new writer', async () => {
    const connection = await open('dbwriter');
    const connectionIds = () => Promise.all([1, 2, 3].map(() => run('select connection_id()', connection)));
    const before = await connectionIds();
    await run('set global read_only = on');
    const write = run(insert('refused'), connection).finally(() => run('set global read_only = off'));
    await expect(write).rejects.toMatchObject({ isReadOnly: true });
    for (const id of await connectionIds()) expect(before).not.toContainEqual(id);
  });

  test('a busy reader leaves a former writer', async () => {
    const connection = await open('webhead');
    const [before] = await run('select connection_id()', connection);
    await run('set global read_only = on');
    cleanUps.unshift(() => run('set global read_only = off'));
    await eventually(async () => expect(await run('select connection_id()', connection)).not.toEqual([before]));
  });

  test('an interrupted read with a common table expression is not reported as a write', async () => {
    const proxy = await startProxy();
    const connection = await open('webhead', { MYSQL_URL: proxy.url });
    proxy.onResponse = 'close';
    await expect(run('with one as (select 1) select * from one', connection)).rejects.toMatchObject({
      name: 'MysqlError',
    });
  });

  test('a commit whose response is lost has an unknown outcome, and is not retried', async () => {
    const proxy = await startProxy();
    let attempts = 0;
    const write = createTransactionRunner(await open('dbwriter', { MYSQL_URL: proxy.url })).inTransaction(
      async (database) => {
        attempts += 1;
        await run(insert('committed'), { database });
        proxy.onResponse = 'close';
      },
    );
    await expect(write).rejects.toMatchObject({ outcomeUnknown: true });
    expect([attempts, await count('committed')]).toEqual([1, 1]);
  });

  test('every caller in a batch whose response is lost gets an unknown outcome', async () => {
    const proxy = await startProxy();
    const connection = await open('dbwriter', { MYSQL_URL: proxy.url });
    const insertSession = createBatchedInsert({ connection, region: '', accountsHost: '', now: Date.now }, 'sessions');
    const rows = [sessionOf(801, accountOf(1)), { ...sessionOf(802, accountOf(1)), origin: 'ab' }];
    proxy.onResponse = 'close';
    const results = await Promise.allSettled(rows.map((row) => insertSession({ row, events: [] })));
    expect(results).toMatchObject(Array(2).fill({ reason: { outcomeUnknown: true } }));
    const stored = server().operator.database.selectFrom('sessions').select('origin').orderBy('origin');
    expect(await stored.execute()).toEqual([{ origin: null }, { origin: 'ab' }]);
  });

  test('a client that vanishes before its commit writes nothing, and the server releases its lock', async () => {
    const proxy = await startProxy();
    const write = createTransactionRunner(await open('dbwriter', { MYSQL_URL: proxy.url })).withLock(
      ['account', 'a'],
      async (database) => {
        expect(await run('select @@wait_timeout as seconds', { database })).toEqual([{ seconds: 10 }]);
        await run(insert('abandoned'), { database });
        proxy.onResponse = 'close';
        await run('set wait_timeout = 1', { database });
      },
    );
    await expect(write).rejects.toMatchObject({ outcomeUnknown: false, cause: { name: 'MysqlError' } });
    expect(await createTransactionRunner(server().operator).withLock(['account', 'a'], () => count('abandoned'))).toBe(
      0,
    );
  });

  test('a silent server fails statements and new connections at the deadline', async () => {
    const proxy = await startProxy();
    const options = { url: proxy.url, login: server().logins.webhead, timeoutMs: 500, waitTimeoutSeconds: 60 };
    const session = await eventually(() => openSession(options));
    proxy.onResponse = 'drop';
    await expect(session.query('select 1')).rejects.toThrow('MySQL did not respond within 500 ms');
    expect(session.isOpen()).toBe(false);
    await expect(openSession(options)).rejects.toThrow('MySQL did not respond within 500 ms');
  });

  test('the server stops a read that has missed its deadline', async () => {
    const options = { url: server().url, login: server().logins.webhead, timeoutMs: 500, waitTimeoutSeconds: 60 };
    const session = await eventually(() => openSession(options));
    await session.query("select benchmark(1e10, sha2('a', 256))").catch(() => undefined);
    session.close();
    const running = "select * from information_schema.processlist where info like 'select benchmark%'";
    await until('the read to stop', async () => (await run(running)).length === 0);
  });

  test('the fourth request is rejected while one runs and two wait', async () => {
    const connection = await open('webhead', { MYSQL_CONNECTIONS_MAX: 1, MYSQL_WAITING_MAX: 2 });
    const results = await Promise.allSettled([1, 2, 3, 4].map(() => run('select 1', connection)));
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled', 'rejected']);
  });

  test('acknowledged writes survive a crash, and the pool reconnects', async () => {
    const connection = await open('dbwriter');
    await run(insert('durable'), connection);
    await server().kill();
    await expect(run('select 1', connection)).rejects.toMatchObject({ name: 'MysqlError' });
    await server().start();
    expect(await run("select value from counters where name = 'durable'", connection)).toEqual([{ value: 1 }]);
    await connection.close();
    const connections = "select * from information_schema.processlist where user = 'dbwriter'";
    await until('the connections to close', async () => (await run(connections)).length === 0);
  });
});
