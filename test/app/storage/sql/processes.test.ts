/** Tests two processes that write to the same SQLite file. */

import { expect, test } from '@jest/globals';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { openSqlite } from '../../../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../../../app/storage/sql/migrate.ts';
import { createSqlStore } from '../../../../app/storage/sql/store.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { accountOf, CREATED_AT, REQUESTER, sessionOf, tokenOf } from '../records.ts';
import { runChild } from './children/run-child.ts';
import { openEmbedded, reasonsLog, temporaryFile } from './temporary.ts';

const ROUNDS = 25;
const PROCESSES = ['1', '2'];

test('exactly one process wins each race, and no counter update is lost', async () => {
  const { file, remove } = await temporaryFile(memoryTmpdir());
  const connection = openSqlite({ file, readOnly: false });
  await migrateToLatest(connection.database);
  const store = createSqlStore({ connection, region: 'local', accountsHost: 'accounts.example', now: Date.now });
  const owner = accountOf(500);
  for (let round = 0; round < ROUNDS; round += 1) {
    await store.createAccount(accountOf(round), { replacesUid: undefined, events: [] });
    await store.createOneTimeToken(tokenOf('keyFetchToken', round, owner), owner);
    await store.createSession(sessionOf(round, owner), { ...owner, events: [] });
  }
  const children = PROCESSES.map((own) => runChild('racing-writer.ts', [file, own, String(ROUNDS)]));
  await Promise.all(children.map((child) => child.until('ready', ([first]) => first === 'ready')));
  for (const child of children) child.process.stdin?.end('go\n');
  await Promise.all(children.map((child) => child.ended()));
  const results = children.map(({ lines }) => JSON.parse(lines[1] ?? '{}') as Record<string, string[]>);

  for (const name of ['created', 'set', 'taken', 'registered']) {
    for (let round = 0; round < ROUNDS; round += 1) {
      const winners = results.map((result) => result[name]?.[round]).filter((own) => own !== '');
      expect({ name, round, winners: winners.length }).toEqual({ name, round, winners: 1 });
    }
  }
  for (let round = 0; round < ROUNDS; round += 1) {
    const own = Number(results.map((result) => result['created']?.[round]).find((winner) => winner !== ''));
    const holder = await store.accountByEmail(`contested${round}@example.org`, REQUESTER);
    expect(holder?.uid).toBe(accountOf(1000 * own + round).uid);
  }
  const counted = await store.changeLimit('count', { now: CREATED_AT, change: (record) => record });
  expect(counted?.hits).toBe(PROCESSES.length * ROUNDS);
  await store.close();
  await remove();
});

test('a dbwriter cannot open a locked file until the lock holder is killed', async () => {
  const { file, remove } = await temporaryFile();
  const child = runChild('acknowledging-writer.ts', [file, '0']);
  await child.until('write', (lines) => lines.length > 0);
  const { log, reasons } = reasonsLog();
  const refused = openEmbedded(file, { log });
  await expect(refused.ping()).rejects.toThrow(StoreUnavailable);
  expect(reasons).toEqual([`${file} is being written by another process: database is locked`]);
  await refused.close();
  await child.kill();
  const store = openEmbedded(file);
  await store.ping();
  await store.close();
  await remove();
});
