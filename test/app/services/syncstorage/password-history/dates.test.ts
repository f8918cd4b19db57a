/** Tests which timestamps a refill gives to passwords, and when their dates are dropped. Times are seconds since START. */

import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { erasePasswordHistory } from '../../../../../app/box/backup/restore/password-history.ts';
import { createDeviceActivity } from '../../../../../app/services/syncstorage/sqlite/password-history/device-activity.ts';
import { DROP_OWNER_DATES } from '../../../../../app/services/syncstorage/sqlite/password-history/schema.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { HISTORY, historyUser, PASSWORDS } from '../support/password-history.ts';
import { openStorageService, type SendRequest, START, type StorageService } from '../support/storage-service.ts';

const DAY = 86_400;
const META = { body: { payload: '{"syncID":"a","engines":{}}' } };

let file: string;
let service: StorageService;
let uploadCount = 0;

const device = (session: string, uid = 7, owner = 'ana'): SendRequest =>
  service.user(uid, { fxa_uid: owner, fxa_kid: '1-a', sid: session.repeat(64), salt: String(service.clock.ms) });
const laptop = (uid = 7) => device('a', uid);
const desk = (uid = 7) => device('b', uid);
const ben = () => device('c', 8, 'ben');
const at = (seconds: number) => {
  service.clock.ms = START + seconds * 1000;
};
const records = (ids: readonly string[]) => ids.map((id) => ({ id, payload: `upload ${++uploadCount}` }));
const datedLogins = () =>
  service.database.prepare("SELECT owner || '/' || id FROM passwordDates ORDER BY 1").all().flatMap(Object.values);

async function upload(send: SendRequest, ...ids: string[]): Promise<void> {
  expect((await send('POST', PASSWORDS, { body: records(ids) })).status).toBe(200);
}

/** Starts afresh a second early, so that the upload of passwords can have the given time. */
async function startAfresh(seconds: number, send: SendRequest): Promise<void> {
  at(seconds - 1);
  await send('DELETE', '/storage');
  await send('PUT', '/storage/meta/global', META);
  await send('DELETE', PASSWORDS);
  at(seconds);
}

async function refill(seconds: number, send = desk()): Promise<void> {
  await startAfresh(seconds, send);
  await upload(send, 'bank', 'shop');
}

/** Reads the database, because a download would count as a device's activity. */
function timestamps(uid = 7): Record<string, number> {
  const select = `SELECT id, records.modified FROM collections JOIN records ON collection = number
    WHERE uid = ? AND name = 'passwords'`;
  const rows = service.database.prepare(select).all(uid);
  return Object.fromEntries(rows.map(({ id, modified }) => [id, (Number(modified) - START / 10) / 100]));
}

async function restart(passwordHistoryDays: number | undefined, whileStopped?: () => void): Promise<void> {
  await service.close();
  whileStopped?.();
  service = openStorageService({ file, passwordHistoryDays, clock: service.clock });
}

// Both users save two logins at 100, and change `bank` at 300. Its date is therefore 200.
beforeEach(async () => {
  file = join(tempDir(), 'records.sqlite');
  service = openStorageService({ file, passwordHistoryDays: 30 });
  for (const send of [laptop(), ben()]) await refill(100, send);
  at(300);
  for (const send of [laptop(), ben()]) await upload(send, 'bank');
});
afterEach(() => service.close());

describe('a refill backdates a replaced login, and no other record,', () => {
  afterEach(() => expect(timestamps(8)).toEqual({ bank: 300, shop: 100 }));

  test('after a deletion of the Sync data', async () => {
    await service.admin.deleteData(7, { isByUser: true });
    await refill(1000);
    await desk()('PUT', '/storage/bookmarks/bank', { body: { payload: 'a bookmark' } });
    expect(timestamps()).toEqual({ bank: 200, shop: 1000 });
    expect((await desk()('GET', '/storage/bookmarks/bank')).json).toMatchObject({ modified: START / 1000 + 1000.01 });
  });

  test('after a password reset', async () => {
    await service.admin.revokeUploads(7);
    await refill(1000, service.user(9, { fxa_uid: 'ana', fxa_kid: '2-a' }));
    expect(timestamps(9)).toEqual({ bank: 200, shop: 1000 });
  });

  test('in a batch, and after a restart', async () => {
    await restart(30);
    await startAfresh(1000, desk());
    const { batch } = Object((await desk()('POST', `${PASSWORDS}?batch=true`, { body: records(['bank']) })).json);
    await desk()('POST', `${PASSWORDS}?batch=${batch}&commit=true`, { body: records(['shop']) });
    expect(timestamps()).toEqual({ bank: 200, shop: 1000 });
  });

  test('again after a takeover', async () => {
    await refill(1000, laptop());
    await refill(2000, desk());
    expect(timestamps()).toEqual({ bank: 200, shop: 2000 });
  });
});

test("the collection keeps the write's timestamp, and a device that starts from 0 gets every record", async () => {
  await refill(1000);
  const { json, headers } = await laptop()('GET', `${PASSWORDS}?newer=0&sort=oldest`);
  expect([json, Number(headers['x-last-modified'])]).toEqual([['bank', 'shop'], START / 1000 + 1000]);
  const outdated = { body: records(['bank']), headers: { 'x-if-unmodified-since': '0' } };
  expect((await laptop()('POST', PASSWORDS, outdated)).status).toBe(412);
});

test('the value that loses to a second device is in the history', async () => {
  await service.admin.deleteData(7);
  await startAfresh(1000, desk());
  await desk()('POST', PASSWORDS, { body: [{ id: 'bank', payload: 'never uploaded before' }] });
  await upload(laptop(), 'bank');
  expect(await historyUser(service, 7, 'ana').payloads()).toEqual(['never uploaded before']);
});

describe('a refill uses the ordinary timestamp', () => {
  test('in a later write, which a second device may ask for with newer=', async () => {
    await startAfresh(1000, desk());
    await upload(desk(), 'shop');
    at(1001);
    await upload(desk(), 'bank');
    expect((await laptop()('GET', `${PASSWORDS}?newer=${START / 1000 + 1000}`)).json).toEqual(['bank']);
    expect(datedLogins()).toEqual(['ben/bank']);
  });

  test('once a device has downloaded an earlier refill', async () => {
    await refill(1000, desk());
    at(1100);
    await laptop()('GET', `${PASSWORDS}?full=1`);
    await refill(2000, laptop());
    expect(timestamps()).toEqual({ bank: 2000, shop: 2000 });
  });

  test('if the server has restarted since an earlier refill, which a device may have downloaded', async () => {
    await refill(1000);
    await restart(30);
    await refill(2000);
    expect(timestamps()).toEqual({ bank: 2000, shop: 2000 });
  });

  test('if a device that missed the wipe has uploaded the login', async () => {
    await service.admin.deleteData(7);
    await upload(laptop(), 'bank');
    await refill(1000, laptop());
    expect(timestamps()).toEqual({ bank: 1000, shop: 1000 });
  });

  test('if only the passwords were deleted, which other devices may not notice', async () => {
    await desk()('DELETE', PASSWORDS);
    at(1000);
    await upload(desk(), 'bank');
    expect([timestamps(), datedLogins()]).toEqual([{ bank: 1000 }, ['ben/bank']]);
  });

  test.each([
    [300 + 30 * DAY - 1, 200],
    [300 + 30 * DAY, 300 + 30 * DAY],
  ])("only after the history's days: at %i, the timestamp is %i", async (seconds, bank) => {
    await refill(seconds);
    expect(timestamps()).toEqual({ bank, shop: seconds });
  });
});

describe("a login's next date, for a change at 900, is", () => {
  const download = (send: SendRequest) => send('GET', `${PASSWORDS}?full=1`);
  const saveAndDownloadAnother = async () => {
    await upload(laptop(), 'another');
    await laptop()('GET', `${PASSWORDS}?full=1&newer=${START / 1000 + 300}`);
  };

  test.each<[string, () => Promise<unknown>, number]>([
    ['after its previous upload', async () => undefined, 600],
    ["after another device's download at 700", () => download(desk()), 800],
    ["after another device's download of one record", () => desk()('GET', `${PASSWORDS}/bank`), 800],
    ['not moved by a download without records', () => desk()('GET', `${PASSWORDS}?ids=unknown`), 600],
    ["after the writer's own download, which it may be sending back", () => download(laptop()), 800],
    ["not moved by the writer's download of a later record, with an earlier token", saveAndDownloadAnother, 600],
    ["not moved by another user's download", () => download(ben()), 600],
    ['after a restart of the server, which forgets downloads', () => restart(30), 800],
    ["after another device's refill, however early its timestamp is", () => refill(700), 800],
  ])('%s', async (_name, act, bank) => {
    at(700);
    await act();
    at(900);
    await upload(laptop(), 'bank');
    await refill(1000);
    expect(timestamps()).toEqual({ bank, shop: 1000 });
  });

  test('set by a restore from the history over a tombstone too', async () => {
    at(900);
    await historyUser(service, 7, 'ana').page('POST', `${PASSWORDS}?replaces=tombstones`, { body: records(['bank']) });
    await refill(1000);
    expect(timestamps()).toEqual({ bank: 600, shop: 1000 });
  });
});

test('a date is at most a day after the previous upload', async () => {
  at(10 * DAY);
  await upload(laptop(), 'bank');
  await refill(11 * DAY);
  expect(timestamps()).toEqual({ bank: 300 + DAY, shop: 11 * DAY });
});

test('an account that is evicted from memory counts as active until its last download', () => {
  let now = 100;
  const record = { id: 'bank', modified: 50, sortindex: null, payload: '' };
  const activity = createDeviceActivity(() => now);
  const download = (owner: string) =>
    activity.noteDownload({ uid: 7, validAt: 0, collection: 'passwords', owner }, [record]);
  now = 200;
  download('ana');
  now = 300;
  for (let count = 0; count < 10_000; count += 1) download(`user ${count}`);
  expect([activity.transferredAt('ana', 50), activity.downloadedAt('ana')]).toEqual([200, 200]);
});

describe('dates are dropped', () => {
  const page: SendRequest = (...request) => historyUser(service, 7, 'ana').page(...request);

  test.each<[string, () => unknown]>([
    ['with the account', () => service.admin.forgetAccount?.('ana')],
    ['when the user erases the history', () => page('DELETE', HISTORY)],
    ['by the statement for one owner', () => service.database.prepare(DROP_OWNER_DATES).run('ana')],
  ])("%s, but not another user's", async (_name, drop) => {
    await drop();
    expect(datedLogins()).toEqual(['ben/bank']);
  });

  test('when the user turns the history off, and none are added', async () => {
    await page('PUT', HISTORY, { body: { isEnabled: false } });
    await upload(laptop(), 'shop');
    expect(datedLogins()).toEqual(['ben/bank']);
  });

  test.each([0, undefined])('by a start with %s days, which adds none', async (days) => {
    await restart(days);
    await upload(laptop(), 'shop');
    expect(datedLogins()).toEqual([]);
  });

  test('by the restore of a single database', async () => {
    await restart(30, () => erasePasswordHistory(file, []));
    expect(datedLogins()).toEqual([]);
  });

  test('by the cleaner, once they have expired', async () => {
    at(400);
    await upload(ben(), 'bank');
    at(300 + 30 * DAY);
    while (await service.admin.clean());
    expect(datedLogins()).toEqual(['ben/bank']);
  });

  test('beyond 10,000 for one account, at its next upload', async () => {
    service.database.exec(`WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 10600)
      INSERT INTO passwordDates SELECT 'ana', n, 1, ${START / 10}, NULL FROM numbers`);
    await upload(laptop(), 'new');
    const counts = 'SELECT owner, count(*) AS count FROM passwordDates GROUP BY owner';
    expect(service.database.prepare(counts).all()).toEqual([
      { owner: 'ana', count: 10_000 },
      { owner: 'ben', count: 1 },
    ]);
  });
});
