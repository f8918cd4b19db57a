/** Runs the cleanup of Sync data with the accounts in real MySQL. */

import { writeFile } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { findPorts } from '../../../../app/box/network/ports.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { createKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import { forkService, reportedPort, stopProcess } from '../../../../tools/service-process.ts';
import { until } from '../../../../tools/waiting.ts';
import { emptyDatabase, openMysqlStore, useMysql } from '../../../support/mysql.ts';
import { assignUser } from '../../../support/stores.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { dbwriterVariables } from '../../loadtest/store-command.ts';
import { openStorageService } from '../syncstorage/support/storage-service.ts';
import { cleanupCases } from './cleanup-cases.ts';
import { twoNodeCases } from './two-nodes-cases.ts';

const server = useMysql();
let store: Awaited<ReturnType<typeof openMysqlStore>>;

async function open() {
  await emptyDatabase(server());
  store = await openMysqlStore(server());
  return { store, close: store.close };
}

describe('one node', () => cleanupCases(open));
describe('two nodes', () => twoNodeCases(open));

test('listing the queue reads neither purged nor current users', async () => {
  await using stack = new AsyncDisposableStack();
  stack.defer((await open()).close);
  await store.addNode('sync-1.5', { node: 'https://external.example', capacity: 1 });
  const run = async (text: string) => (await sql.raw<{ Value: string }>(text).execute(server().operator.database)).rows;
  const rowsRead = async () => Number((await run("show global status like 'Innodb_rows_read'"))[0]?.Value);
  const assign = () => assignUser(store, 'ana@accounts.example', { node: 'https://external.example' });
  const uid = await assign();
  await assign();
  await run(`insert into users (uid, service, email, generation, client_state, created_at, replaced_at, nodeid)
    with recursive n (i) as (select 0 union all select i + 1 from n where i < 99)
    select uid + 10 + a.i * 100 + b.i, service, concat(a.i, '@', b.i), 1, '', 1, if(a.i < 50, 1, null), if(a.i < 50, 0, nodeid)
    from users, n a, n b where uid = ${uid}`);
  await run('analyze table users');
  const before = await rowsRead();
  expect(await store.leftData('sync-1.5', { leftBefore: Date.now() + 1000, rowsMax: 100 })).toMatchObject([{ uid }]);
  expect((await rowsRead()) - before).toBeLessThan(500);
});

test.each(['STORAGE_URL', 'STORAGE_URLS'])(
  'a replicated dbwriter with %s is healthy without storage, and deletes data once it is up',
  async (setting) => {
    await using stack = new AsyncDisposableStack();
    stack.defer((await open()).close);
    const { port, deadPort } = await findPorts({ port: 0, deadPort: 0 });
    const deadNode = `http://127.0.0.1:${deadPort}`;
    const node = `http://127.0.0.1:${port}`;
    const secrets = { current: { id: 'dbwriter-1', key: 'ef'.repeat(32) } };
    const storage = openStorageService({ node, serviceCalls: { url: node, secrets } });
    stack.defer(storage.close);
    const email = `${'0b'.repeat(16)}@accounts.example`;
    await store.addNode('sync-1.5', { node, capacity: 1 });
    await store.addNode('sync-1.5', { node: deadNode, capacity: 1 });
    await assignUser(store, email, { node: deadNode });
    const uid = await assignUser(store, email, { node });
    storage.writer.write({ uid, collection: 'tabs' }, [
      { id: 'a', payload: 'x', sortindex: undefined, ttl: undefined },
    ]);
    await store.retireUser(email);
    await sql`update users set replaced_at = replaced_at - ${DAY_MS}`.execute(server().operator.database);

    const folder = tempDir();
    await writeFile(`${folder}/pair`, JSON.stringify(secrets), { mode: 0o600 });
    await writeFile(`${folder}/keyring`, JSON.stringify(createKeyring()), { mode: 0o600 });
    const variables = dbwriterVariables('local', `file:${folder}/pair`, {
      ...server().settings('dbwriter'),
      ENVIRONMENT: 'development',
      PORT: 0,
      DRAIN_MS: 0,
      MAIL_TRANSPORT: 'none',
      SEALING_KEYRING_SECRET: `file:${folder}/keyring`,
      MYSQL_REPLICATED: true,
      [setting]: setting === 'STORAGE_URL' ? node : `${deadNode},${node}`,
      STORAGE_SECRET: `file:${folder}/pair`,
      STORAGE_CLUSTERED: true,
    });
    const dbwriter = forkService('app/services/dbwriter/main.ts', variables);
    stack.defer(async () => expect(await stopProcess(dbwriter, 'SIGTERM')).toBe(0));
    const heartbeat = `http://127.0.0.1:${await reportedPort(dbwriter, 'http')}/__heartbeat__`;
    await until('a heartbeat', async () => (await fetch(heartbeat)).ok);
    expect((await storage.admin.usageOf(uid)).size).toBe(1);
    storage.clock.ms = Date.now();
    await storage.app.listen({ host: '127.0.0.1', port });
    await until('the deletion', async () => (await storage.admin.usageOf(uid)).size === 0);
  },
);
