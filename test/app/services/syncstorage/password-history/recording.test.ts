/** Tests which writes leave a version, and the limits of the password history. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { DAY_MS } from '../../../../../app/platform/durations.ts';
import { type HistoryUser, historyUser, PASSWORDS, storedAfterCleanup } from '../support/password-history.ts';
import { openStorageService, START, type StorageService, WRONG_SIZES } from '../support/storage-service.ts';

const MIB = 1_048_576;

let service: StorageService;
let ana: HistoryUser;
beforeEach(() => {
  service = openStorageService({ passwordHistoryDays: 30 });
  ana = historyUser(service, 7, 'ana');
});
afterEach(() => service.close());

const post = (body: readonly object[], query = '') => ana.device('POST', PASSWORDS + query, { body });
const both = (payload: string) => ['a', 'b'].map((id) => ({ id, payload }));
async function postBatch(...uploads: readonly object[][]): Promise<void> {
  const { batch } = (await post([], '?batch=true')).json as { batch: string };
  for (const records of uploads) await post(records, `?batch=${batch}`);
  expect((await post([], `?batch=${batch}&commit=true`)).status).toBe(200);
}

describe.each([
  ['at once', async () => undefined],
  ['after the cleanup', () => storedAfterCleanup(service)],
])('listed %s', (_when, beforeListing) => {
  test.each([
    ['PUT', () => ana.save('a', 'new'), ['a']],
    ['POST', () => post(both('new')), ['a', 'b']],
    ['a batch', () => postBatch([{ id: 'a', payload: 'new' }], [{ id: 'b', payload: 'new' }]), ['a', 'b']],
    ['a new ttl', () => post([{ id: 'a', ttl: 1 }]), ['a']],
    ['deleting a record', () => ana.device('DELETE', `${PASSWORDS}/a`), ['a']],
    ['deleting ids', () => ana.device('DELETE', `${PASSWORDS}?ids=a,b`), ['a', 'b']],
    ['deleting the collection', () => ana.device('DELETE', PASSWORDS), ['a', 'b']],
    ['deleting the storage', () => ana.device('DELETE', '/storage'), ['a', 'b']],
    ['deleting the endpoint', () => ana.device('DELETE', ''), ['a', 'b']],
  ])('%s keeps what it replaces, with the time of the write', async (_name, write, ids) => {
    await post(both('old'));
    service.clock.ms += 5000;
    await write();
    service.clock.ms += 5000;
    await beforeListing();
    expect((await ana.list()).versions.toSorted((a, b) => a.id.localeCompare(b.id))).toEqual(
      ids.map((id) => ({ id, payload: 'old', modified: START, replacedAt: START + 5000 })),
    );
    expect(service.database.prepare(WRONG_SIZES).all()).toEqual([]);
  });
});

test('a deletion that needs several steps gives its versions one time', async () => {
  for (const id of ['a', 'b', 'c']) await ana.save(id, id.repeat(MIB));
  service.clock.ms += 5000;
  await ana.device('DELETE', `${PASSWORDS}?ids=a,b,c`);
  const times = service.database.prepare('SELECT replacedAt * 10 AS ms FROM passwordVersions').all();
  expect(times.map(({ ms }) => ms)).toEqual([START + 5000, START + 5000, START + 5000]);
});

test('new records, unchanged payloads, records with a ttl and other collections leave no version', async () => {
  await ana.save('a', 'same', 'same');
  await post([{ id: 'a', sortindex: 3 }]);
  for (const payload of ['old', 'new']) {
    await post([{ id: 'brief', payload, ttl: 60 }]);
    for (const path of ['bookmarks/a', 'crypto/other', 'meta/keys'])
      await ana.device('PUT', `/storage/${path}`, { body: { payload } });
  }
  await ana.device('DELETE', '/storage/bookmarks');
  service.clock.ms += DAY_MS;
  expect(await storedAfterCleanup(service)).toEqual([]);
});

test('a wipe keeps no record that has a ttl or an empty payload', async () => {
  await post([
    { id: 'a', payload: 'brief', ttl: 60 },
    { id: 'b', payload: '' },
    { id: 'c', payload: 'kept' },
  ]);
  await ana.device('DELETE', PASSWORDS);
  expect(await storedAfterCleanup(service)).toEqual(['kept']);
});

test("Thunderbird's passwords leave no version", async () => {
  await historyUser(service, 8, 'ana:thunderbird').save('a', 'old', 'new');
  expect(await storedAfterCleanup(service)).toEqual([]);
});

test('a user sees only their own versions and keys', async () => {
  const ben = historyUser(service, 8, 'ben');
  await ana.save('a', 'of Ana', 'new');
  await ben.save('a', 'of Ben', 'new');
  for (const keys of ['keys of Ben', 'new']) await ben.saveKeys(keys);
  expect(await ana.list()).toMatchObject({ keys: [], versions: [{ payload: 'of Ana' }] });
});

test('the pages of 2,000 versions list each once, newest first, with the keys on the first', async () => {
  const payloads = Array.from({ length: 2000 }, (_, index) => `password ${index}`);
  await ana.saveKeys('old keys');
  // Each page ends among versions that share their time.
  for (let start = 0; start < payloads.length; start += 80) {
    const records = payloads.slice(start, start + 80).map((payload) => ({ id: payload.slice(9), payload }));
    await post(records);
    await post(records.map(({ id }) => ({ id, payload: 'new' })));
  }
  await ana.saveKeys('new keys');
  const pages = [await ana.list()];
  await ana.save('later', 'added between two pages', 'new');
  while (pages.length < 4) pages.push(await ana.list(pages.at(-1)?.nextOffset));
  expect(pages.flatMap(({ versions }) => versions.map(({ payload }) => payload))).toEqual(payloads.toReversed());
  expect(pages.map(({ keys }) => keys)).toEqual([['old keys'], [], [], []]);
  expect(pages.at(-1)?.nextOffset).toBeUndefined();
});

test('a page ends after a MiB', async () => {
  await ana.save('a', ...['1', '2', '3', '4'].map((digit) => digit.repeat(0.6 * MIB)));
  expect((await ana.list()).versions).toHaveLength(2);
  expect((await ana.payloads()).map((payload) => payload[0])).toEqual(['3', '2', '1']);
});

describe('expiry', () => {
  test('a version is hidden after the days, and then removed', async () => {
    await ana.save('a', 'first', 'second');
    service.clock.ms += DAY_MS;
    await ana.save('a', 'third');
    service.clock.ms = START + 30 * DAY_MS - 10;
    expect(await ana.list()).toMatchObject({ days: 30, since: START, versions: { length: 2 } });
    service.clock.ms += 10;
    expect(await ana.payloads()).toEqual(['second']);
    service.clock.ms += 990;
    expect(await ana.list()).toMatchObject({ since: START + 990, versions: [{ payload: 'second' }] });
    expect(await storedAfterCleanup(service)).toEqual(['second']);
  });

  test("earlier keys expire after the days, although another user's version is as old", async () => {
    const ben = historyUser(service, 8, 'ben');
    await ben.save('a', 'of Ben');
    for (const keys of ['old keys', 'new keys']) await ana.saveKeys(keys);
    service.clock.ms += 30 * DAY_MS - 10;
    await ben.save('a', 'new');
    expect(await storedAfterCleanup(service)).toEqual(['of Ben', 'old keys']);
    service.clock.ms += 10;
    expect(await storedAfterCleanup(service)).toEqual(['of Ben']);
  });

  test('earlier keys stay as long as a version that may need them', async () => {
    await ana.saveKeys('old keys');
    await ana.save('a', 'old');
    await ana.saveKeys('new keys');
    service.clock.ms += 20 * DAY_MS;
    await ana.save('a', 'new');
    service.clock.ms += 20 * DAY_MS;
    expect(await storedAfterCleanup(service)).toEqual(['old', 'old keys']);
    service.clock.ms += 10 * DAY_MS;
    expect(await storedAfterCleanup(service)).toEqual([]);
  });
});

describe('the limits', () => {
  const storedMib = () =>
    Number(service.database.prepare('SELECT total(length(payload)) AS n FROM passwordVersions').get()?.['n']) / MIB;

  test('beyond 10 MiB, the oldest intermediate versions go, and the history says how far it reaches', async () => {
    const ben = historyUser(service, 8, 'ben');
    await ben.save('a', 'of Ben', 'new');
    for (const keys of ['old keys', 'new keys']) await ana.saveKeys(keys);
    for (const letter of 'abcdefghijklmno') {
      service.clock.ms += 1000;
      await ana.save('a', letter.repeat(MIB));
      expect(Math.round(storedMib())).toBeLessThanOrEqual(10);
    }
    expect((await ana.payloads()).map((payload) => payload[0]).join('')).toBe('nmlkjihga');
    expect(await ana.list()).toMatchObject({ since: START + 7010, keys: ['old keys'] });
    expect(await ben.list()).toMatchObject({ since: START, versions: [{ payload: 'of Ben' }] });
  });

  test('a login that has two versions loses the older one before any login loses its only one', async () => {
    const saveLarge = (id: string, letters: string) =>
      ana.save(id, ...[...letters].map((letter) => letter.repeat(MIB)));
    const letters = async () => (await ana.payloads()).map((payload) => payload[0]).join('');
    await saveLarge('once', 'a-');
    await saveLarge('twice', 'bc-');
    await saveLarge('often', 'defghijklmn-');
    expect(await letters()).toBe('nmlkjdcba');
    for (const id of 'opqr') await saveLarge(id, `${id}-`);
    expect(await letters()).toBe('rqpondcba');
    await saveLarge('s', 's-');
    expect(await letters()).toBe('srqpondca');
    await saveLarge('t', 't-');
    expect(await letters()).toBe('tsrqponca');
    await saveLarge('u', 'u-');
    expect(await letters()).toBe('utsrqponc');
  });

  test('a much-changed login pushes out none of 1,000 deleted ones, which take several steps to search', async () => {
    const ids = Array.from({ length: 1000 }, (_, index) => `login${index}`);
    const hundreds = Array.from({ length: 10 }, (_, index) => ids.slice(100 * index, 100 * index + 100));
    await postBatch(...hundreds.map((some) => some.map((id) => ({ id, payload: id }))));
    await ana.device('DELETE', PASSWORDS);
    await storedAfterCleanup(service);
    await ana.save('often', ...[...'abcdefghijklmno'].map((letter) => letter.repeat(MIB)));
    const payloads = await ana.payloads();
    expect(
      payloads
        .slice(0, 9)
        .map((payload) => payload[0])
        .join(''),
    ).toBe('nmlkjihga');
    expect(payloads.slice(9).toSorted()).toEqual(ids.toSorted());
  });

  test('the cleaner evicts what a large wipe adds', async () => {
    for (const id of 'abcdefghijklmno') await ana.save(id, id.repeat(MIB));
    await ana.device('DELETE', PASSWORDS);
    await storedAfterCleanup(service);
    expect(storedMib()).toBe(9);
  });

  test('the newest 50 keys are kept, unless they are oversized', async () => {
    const ben = historyUser(service, 8, 'ben');
    for (const keys of ['x'.repeat(8192), 'new']) await ben.saveKeys(keys);
    await ana.save('a', 'old', 'new');
    await ana.saveKeys('x'.repeat(8193));
    await ana.saveKeys('keys 0');
    expect((await ana.list()).keys).toEqual([]);
    for (let number = 1; number <= 60; number += 1) await ana.saveKeys(`keys ${number}`);
    const { keys } = await ana.list();
    expect([keys.length, keys[0], keys.at(-1)]).toEqual([50, 'keys 59', 'keys 10']);
    expect([await ana.payloads(), (await ben.list()).keys]).toEqual([['old'], ['x'.repeat(8192)]]);
  });

  test('versions do not count toward the quota', async () => {
    await service.close();
    service = openStorageService({ passwordHistoryDays: 30, quotaBytes: 3000 });
    ana = historyUser(service, 7, 'ana');
    await ana.save('a', ...[...'abcdef'].map((letter) => letter.repeat(1000)));
    await ana.save('b', 'b'.repeat(1000));
    expect(await ana.payloads()).toHaveLength(5);
  });
});
