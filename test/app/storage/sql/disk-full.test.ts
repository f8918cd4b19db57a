/** Tests SQLite on a full disk: writes fail atomically, and resume when there is space. */

import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { openSqlite } from '../../../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../../../app/storage/sql/migrate.ts';
import { createSqlStore } from '../../../../app/storage/sql/store.ts';
import { testOnLinux } from '../../../support/linux-only.ts';
import { accountOf, CREATED_AT, eventOf, passwordOf, REQUESTER } from '../records.ts';
import { runChild } from './children/run-child.ts';
import { openEmbedded, temporaryFile } from './temporary.ts';

test('a full database rolls back the operation, keeps serving reads, and recovers', async () => {
  const { file, remove } = await temporaryFile();
  const connection = openSqlite({ file, readOnly: false });
  const { database } = connection;
  await migrateToLatest(database);
  const store = createSqlStore({ connection, region: 'local', accountsHost: 'accounts.example', now: Date.now });
  const old = accountOf(0, { normalizedEmail: 'contested@example.org' });
  await store.createAccount(old, { replacesUid: undefined, events: [] });
  await sql`pragma max_page_count = 60`.execute(database);

  let number = 1;
  const create = async () => {
    const account = accountOf(number);
    const events = Array.from({ length: 5 }, () => eventOf('verified', account));
    await store.createAccount(account, { replacesUid: undefined, events });
  };
  const fill = async () => {
    for (; number < 1000; number += 1) await create();
  };
  await expect(fill()).rejects.toMatchObject({ name: 'StoreUnavailable', cause: { errcode: 13 } });

  // The failed operation stored neither the account nor any of its five events.
  expect(await store.accountByUid(accountOf(number).uid, REQUESTER)).toBeUndefined();
  const storedEvents = await store.eventsAfter(undefined, 10_000);
  expect(storedEvents).toHaveLength(5 * (number - 1));
  expect(await store.accountByUid(accountOf(number - 1).uid, REQUESTER)).toMatchObject({
    email: accountOf(number - 1).email,
  });
  // This replacement fails after it has cleared the old account's row.
  const next = accountOf(2000, { normalizedEmail: old.normalizedEmail });
  const events = Array.from({ length: 500 }, () => eventOf('verified', next));
  await expect(store.createAccount(next, { replacesUid: old.uid, events })).rejects.toThrow(StoreUnavailable);
  expect(await store.sealedAccountByEmail(old.normalizedEmail, REQUESTER)).toEqual(old);

  await sql`pragma max_page_count = 100000`.execute(database);
  expect(await store.createAccount(next, { replacesUid: old.uid, events })).toBe('created');
  await create();
  await store.close();
  await remove();
});

/** Sets a process's file size limit, which simulates a full disk and is easy to undo. */
function limitFileSize(pid: number | undefined, bytes: number | 'unlimited'): void {
  const { status, stderr, error } = spawnSync('prlimit', ['--pid', String(pid), `--fsize=${bytes}:unlimited`]);
  if (status !== 0) throw new Error(`prlimit failed: ${error?.message ?? stderr.toString()}`);
}

testOnLinux('writes fail while the file cannot grow and then resume, without losing acknowledged data', async () => {
  const { file, remove } = await temporaryFile();
  const child = runChild('acknowledging-writer.ts', [file, '0']);
  await child.until('write', (lines) => lines.length >= 10);
  limitFileSize(child.process.pid, statSync(`${file}-wal`).size);
  const refused = (lines: readonly string[]) => lines.filter((line) => line === 'StoreUnavailable').length;
  await child.until('refusal', (lines) => refused(lines) >= 5);
  limitFileSize(child.process.pid, 'unlimited');
  const before = child.lines.length;
  await child.until('write after that', (lines) => lines.length >= before + 10 && lines.at(-1) !== 'StoreUnavailable');
  await child.kill();

  const store = openEmbedded(file);
  const numbers = child.lines.filter((line) => line !== 'StoreUnavailable').map(Number);
  expect(numbers).not.toContain(Number.NaN);
  for (const number of numbers) {
    const account = await store.accountByUid(accountOf(number).uid, REQUESTER);
    expect(account?.authSalt).toBe(passwordOf(number, CREATED_AT + 1).authSalt);
  }
  await store.close();
  await remove();
});
