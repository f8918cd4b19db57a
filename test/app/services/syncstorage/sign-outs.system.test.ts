/** How an instance on real MySQL learns of the sign-outs that another instance has recorded. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import type { RecordStore } from '../../../../app/services/syncstorage/ports.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import { NODE, START, serveStore } from './support/storage-service.ts';

const { sql, settings } = useMysqlRecords();
const sessionOf = (number: number) => number.toString(16).padStart(5, '0').padEnd(64, '0');
const SIGNED_IN = sessionOf(0xfffff);

let elapsedMs: number;
let other: RecordStore;
let store: RecordStore;
let service: ReturnType<typeof serveStore>;
beforeEach(async () => {
  await sql('delete from signOuts');
  elapsedMs = 0;
  const options = { settings: settings(), address: NODE, quotaBytes: undefined, log: SILENT };
  other = await openMysqlRecords(options);
  store = await openMysqlRecords({ ...options, elapsedMs: () => elapsedMs });
  service = serveStore(store, { ms: START }, {});
});
afterEach(() => Promise.all([service.close(), other.admin.close()]));

const read = async (sid: string) => (await service.user(7, { sid })('GET', '/info/collections')).status;
/** A task that needs no query finishes at its first step. */
const untilRefreshed = () =>
  until('the refresh', async () => {
    const { done, value } = store.isSignedOut(SIGNED_IN).next();
    await value;
    return done === true;
  });

test('a new instance refuses at once, and soon queries only for signed-out sessions', async () => {
  const sessionIds = Array.from({ length: 4200 }, (_, index) => sessionOf(index));
  await sql(`insert into signOuts values ${sessionIds.map((id) => `('${id}', unix_timestamp() * 100 - 360000)`)}`);
  expect(await read(sessionOf(4199))).toBe(401);
  await untilRefreshed();
  const statuses = new Set();
  for (const number of [0, 1999, 2000, 3999, 4000, 4199]) statuses.add(await read(sessionOf(number)));
  expect([[...statuses], await read(SIGNED_IN)]).toEqual([[401], 200]);
});

test('a busy instance learns of a sign-out at its next refresh, even if its commit was late', async () => {
  await untilRefreshed();
  await other.admin.signOut([sessionOf(1)]);
  await sql(`insert into signOuts values ('${sessionOf(2)}', unix_timestamp() * 100 - 1000)`);
  elapsedMs += 2000;
  for (const number of [1, 2]) await until('the refusal', async () => (await read(sessionOf(number))) === 401);
});

test('the first request after a pause is refused', async () => {
  await untilRefreshed();
  await other.admin.signOut([sessionOf(1)]);
  elapsedMs += 5001;
  expect(await read(sessionOf(1))).toBe(401);
});

test('an instance that cannot read the sign-outs serves nothing', async () => {
  await untilRefreshed();
  await sql('alter table signOuts rename to gone');
  try {
    elapsedMs += 5001;
    expect([await read(SIGNED_IN), await read(SIGNED_IN)]).toEqual([503, 503]);
  } finally {
    await sql('alter table gone rename to signOuts');
  }
  expect(await read(SIGNED_IN)).toBe(200);
});
