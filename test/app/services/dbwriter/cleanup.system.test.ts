/** Runs the cleanup of Sync data with the accounts in real MySQL. */

import { expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { emptyDatabase, openMysqlStore, useMysql } from '../../../support/mysql.ts';
import { assignUser } from '../../../support/stores.ts';
import { cleanupCases } from './cleanup-cases.ts';

const server = useMysql();
let store: Awaited<ReturnType<typeof openMysqlStore>>;

cleanupCases(async () => {
  await emptyDatabase(server());
  store = await openMysqlStore(server());
  return { store, close: store.close };
});

test('listing the queue reads neither purged nor current users', async () => {
  const run = async (text: string) => (await sql.raw<{ Value: string }>(text).execute(server().operator.database)).rows;
  const rowsRead = async () => Number((await run("show global status like 'Innodb_rows_read'"))[0]?.Value);
  const assign = () => assignUser(store, 'ana@accounts.example', { node: 'https://external.example' });
  const [uid] = [await assign(), await assign()];
  await run(`insert into users (uid, service, email, generation, client_state, created_at, replaced_at, nodeid)
    with recursive n (i) as (select 0 union all select i + 1 from n where i < 99)
    select uid + 10 + a.i * 100 + b.i, service, concat(a.i, '@', b.i), 1, '', 1, if(a.i < 50, 1, null), if(a.i < 50, 0, nodeid)
    from users, n a, n b where uid = ${uid}`);
  await run('analyze table users');
  const before = await rowsRead();
  expect(await store.leftData('sync-1.5', { leftBefore: Date.now() + 1000, rowsMax: 100 })).toMatchObject([{ uid }]);
  expect((await rowsRead()) - before).toBeLessThan(500);
});
