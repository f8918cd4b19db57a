/** Sends the same random requests to SQLite and MySQL, which must respond alike and store the same. */

import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import { SEED } from '../../../support/seed.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import {
  NODE,
  openStorageService,
  type SendRequest,
  START,
  type StorageResponse,
  serveStore,
} from './support/storage-service.ts';

const { settings } = useMysqlRecords();
const COLLECTIONS = ['tabs', 'Tabs', 'ta_bs'];
/** More than one statement copies, and more than one page lists. */
const LARGE_BATCH_REQUESTS = 11;

const id = fc.constantFrom<string>('ab', 'Ab', 'aB', 'AB', 'ab ', ' ab', 'a b', 'a_b', 'a-b', 'a%b', "a'b", 'a\\b');
const ids = fc.uniqueArray(id, { minLength: 1, maxLength: 4 }).map((list) => list.map(encodeURIComponent).join());
const fields = {
  payload: fc.constantFrom('', 'x', 'X ', 'é\u0000🦊', 'p'.repeat(70_000)),
  sortindex: fc.integer({ min: -1, max: 1 }),
  ttl: fc.integer({ min: 1, max: 4 }),
};
const records = fc.array(fc.record({ id, ...fields }, { requiredKeys: ['id'] }), { maxLength: 4 });
const sort = fc.constantFrom('newest', 'oldest', 'index');
const step = fc.record({
  collection: fc.constantFrom(...COLLECTIONS),
  waitMs: fc.constantFrom(0, 10, 1000),
  action: fc.oneof(
    { weight: 6, arbitrary: fc.record({ batch: fc.array(records, { minLength: 1, maxLength: 3 }) }) },
    { weight: 2, arbitrary: fc.record({ post: records }) },
    { weight: 2, arbitrary: fc.record({ list: fc.tuple(sort, fc.integer({ min: 1, max: 3 })) }) },
    fc.record({
      get: fc.oneof(
        id.map((one) => `/${encodeURIComponent(one)}`),
        ids.map((list) => `?sort=index&ids=${list}`),
      ),
    }),
    fc.record({
      remove: fc.oneof(
        fc.constant(''),
        ids.map((list) => `?ids=${list}`),
      ),
    }),
  ),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

const offsetOf = (pages: readonly StorageResponse[]) => pages.at(-1)?.headers['x-weave-next-offset'];

async function listAll(send: SendRequest, path: string) {
  const pages = [await send('GET', path)];
  for (let offset = offsetOf(pages); offset !== undefined; offset = offsetOf(pages))
    pages.push(await send('GET', `${path}&offset=${offset}`));
  return pages;
}

async function run(send: SendRequest, { collection, action }: Step) {
  const path = `/storage/${collection}`;
  if ('post' in action) return [await send('POST', path, { body: action.post })];
  if ('list' in action) return listAll(send, `${path}?full=1&sort=${action.list[0]}&limit=${action.list[1]}`);
  if ('get' in action) return [await send('GET', path + action.get)];
  if ('remove' in action) return [await send('DELETE', path + action.remove)];
  let batch = 'true';
  for (const body of action.batch) ({ batch } = (await send('POST', `${path}?batch=${batch}`, { body })).json as never);
  return [await send('POST', `${path}?batch=${batch}&commit=true`, { body: [] })];
}

/** The responses of a step, and everything that its collection has afterwards. */
async function observe(send: SendRequest, next: Step) {
  const responses = await run(send, next);
  responses.push(await send('GET', `/storage/${next.collection}?full=1&sort=index`));
  for (const info of ['collections', 'collection_counts', 'collection_usage', 'quota'])
    responses.push(await send('GET', `/info/${info}`));
  return responses.map(({ status, headers, text }) => ({
    status,
    modified: headers['x-last-modified'],
    text: text.replaceAll(/p{1000,}/g, ({ length }) => `${length} p`),
  }));
}

/** Ids in pairs that differ only in case, so that the bounds of a page can too. */
function largeBatch(collection: string): Step {
  const requestOf = (request: number) =>
    Array.from({ length: 100 }, (_, index) => ({
      id: `${index % 2 === 0 ? 'r' : 'R'}${request * 50 + (index >> 1)}`,
      payload: String(index),
    }));
  const batch = Array.from({ length: LARGE_BATCH_REQUESTS }, (_, request) => requestOf(request));
  return { collection, waitMs: 10, action: { batch } };
}

async function openStores(cleanup: AsyncDisposableStack) {
  const sqlite = cleanup.adopt(openStorageService(), ({ close }) => close());
  const { clock } = sqlite;
  const options = { settings: settings(), address: NODE, quotaBytes: undefined, log: SILENT };
  const openInstance = async () => {
    const store = await openMysqlRecords({ ...options, now: () => Math.floor(clock.ms / 10) });
    return cleanup.adopt(serveStore(store, clock, {}), ({ close }) => close());
  };
  return { sqlite, clock, mysql: await openInstance(), secondMysql: await openInstance() };
}

test('SQLite and MySQL agree on responses, records and usage', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { sqlite, mysql, clock } = await openStores(cleanup);
  let uid = 0;
  const compare = async (steps: readonly Step[]) => {
    uid += 1;
    clock.ms = START;
    for (const next of steps) {
      clock.ms += next.waitMs;
      expect(await observe(mysql.user(uid), next)).toEqual(await observe(sqlite.user(uid), next));
    }
  };
  const steps = fc.array(step, { minLength: 10, maxLength: 20 });
  await fc.assert(fc.property(steps, compare), { seed: SEED, numRuns: 30, endOnFailure: true });
  const between = (await fc.sample(step, { seed: SEED, numRuns: 10 })).filter(({ action }) => !('list' in action));
  await compare([largeBatch('tabs'), ...between, largeBatch('tabs')]);
});

test('they also agree when eight users send their requests at once, each to either of two instances', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { sqlite, mysql, secondMysql, clock } = await openStores(cleanup);
  const upload = fc.record({
    collection: fc.constant('tabs'),
    waitMs: fc.constant(1000),
    action: fc.record({ post: records }),
  });
  const request = fc.record({ next: fc.oneof(upload, upload, step), isOnSecond: fc.boolean() });
  const rounds = await fc.sample(fc.array(request, { minLength: 8, maxLength: 8 }), { seed: SEED, numRuns: 25 });
  for (const round of rounds) {
    clock.ms += round[0]?.next.waitMs ?? 0;
    const onMysql = round.map(({ next, isOnSecond }, user) =>
      observe((isOnSecond ? secondMysql : mysql).user(100 + user), next),
    );
    const received = await Promise.all(onMysql);
    expect(received).toEqual(await Promise.all(round.map(({ next }, user) => observe(sqlite.user(100 + user), next))));
  }
});
