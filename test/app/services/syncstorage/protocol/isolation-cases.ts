/** Tests that an operation reaches no other user and no other collection, although their names and ids are the same. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type OpenService, type ProtocolService, type SendRequest, START } from '../support/storage-service.ts';

const TABS = '/storage/tabs';
/** One uid on each side of the user under test. */
const OTHER_UIDS = [6, 8];

export function isolationCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  const batches = new Map<number, string>();
  const user = (uid: number) => service.user(uid, { fxa_uid: `owner${uid}`, valid_at: START });
  const commit = (uid: number) => user(uid)('POST', `${TABS}?batch=${batches.get(uid)}&commit=true`, { body: [] });

  beforeEach(async () => {
    service = await open();
    send = user(7);
    for (const uid of [6, 7, 8]) {
      await user(uid)('PUT', `${TABS}/a`, { body: { payload: `of ${uid}` } });
      const { json } = await user(uid)('POST', `${TABS}?batch=true`, { body: [{ id: 'b', payload: `by ${uid}` }] });
      batches.set(uid, (json as { batch: string }).batch);
    }
    service.clock.ms += 1000;
  });
  afterEach(() => service.close());

  test.each<[string, () => Promise<unknown>]>([
    ['a PUT', () => send('PUT', `${TABS}/a`, { body: { payload: 'changed', sortindex: 1 } })],
    ['an expiry', () => send('POST', TABS, { body: [{ id: 'a', ttl: 0 }] })],
    ['a commit', () => commit(7)],
    ['deleting a record', () => send('DELETE', `${TABS}/a`)],
    ['deleting ids', () => send('DELETE', `${TABS}?ids=a,b`)],
    ['deleting a collection', () => send('DELETE', TABS)],
    ['a wipe', () => send('DELETE', '/storage')],
    ["a dbwriter's deletion", () => service.admin.deleteData(7)],
    ['revoking a uid', () => service.admin.revokeUploads(7)],
    ['revoking tokens', () => service.admin.revokeTokens(7, START + 1000)],
  ])("%s leaves other users' records, timestamps, batches and tokens as they are", async (_name, change) => {
    await change();
    while (await service.admin.clean());

    for (const table of ['users', 'collections'])
      expect(
        await service.sql(`SELECT uid FROM ${table} WHERE uid != 7 AND modified = ${START / 10} ORDER BY uid`),
      ).toEqual([{ uid: 6 }, { uid: 8 }]);
    for (const uid of OTHER_UIDS) {
      // Two records of 4 bytes, each with 200 bytes of overhead.
      expect((await user(uid)('GET', '/info/quota')).json).toEqual([408 / 1024, null]);
      expect((await commit(uid)).status).toBe(200);
      expect((await user(uid)('GET', `${TABS}?full=1&sort=oldest`)).json).toEqual([
        { id: 'a', modified: 1_700_000_000, payload: `of ${uid}` },
        { id: 'b', modified: 1_700_000_001, payload: `by ${uid}` },
      ]);
    }
  });

  test("each read returns only the caller's data", async () => {
    for (const uid of OTHER_UIDS) await user(uid)('PUT', '/storage/forms/a', { body: { payload: 'theirs' } });
    const own = { id: 'a', modified: 1_700_000_000, payload: 'of 7' };
    const expected = {
      '/info/collections': { tabs: 1_700_000_000 },
      '/info/collection_counts': { tabs: 1 },
      '/info/collection_usage': { tabs: 4 / 1024 },
      '/storage/tabs/a': own,
      '/storage/tabs?full=1&ids=a,b': [own],
      '/storage/tabs?full=1&sort=index': [own],
      '/storage/forms': [],
      '/storage/forms/a': 0,
    };
    const actual: Record<string, unknown> = {};
    for (const path of Object.keys(expected)) actual[path] = (await send('GET', path)).json;
    expect(actual).toEqual(expected);
    expect(await service.admin.lastUploadOf(7)).toBe(START / 10);
  });

  test('two users with the same timestamp get their own list of collections', async () => {
    await send('PUT', '/storage/forms/a', { body: {} });
    await user(8)('PUT', '/storage/prefs/a', { body: {} });
    const namesOf = async (uid: number) => Object.keys((await user(uid)('GET', '/info/collections')).json as object);
    expect([await namesOf(7), await namesOf(8)]).toEqual([
      ['forms', 'tabs'],
      ['prefs', 'tabs'],
    ]);
  });

  test.each(['/storage/forms/a', '/storage/forms'])(
    'DELETE %s keeps the records and batches of other collections',
    async (path) => {
      await send('PUT', '/storage/forms/a', { body: {} });
      await send('DELETE', path);
      while (await service.admin.clean());
      await commit(7);
      expect((await send('GET', TABS)).json).toEqual(['b', 'a']);
    },
  );

  test('a deletion that takes several steps keeps the same ids of other users', async () => {
    await send('POST', TABS, { body: ['a', 'b'].map((id) => ({ id, payload: 'x'.repeat(600_000) })) });
    await send('DELETE', `${TABS}?ids=a,b`);
    expect([(await send('GET', TABS)).json, (await user(8)('GET', TABS)).json]).toEqual([[], ['a']]);
  });

  test("another user's data does not keep an emptied uid in its owner's list", async () => {
    await service.admin.deleteData(7);
    expect([await service.admin.uidsOf('owner7'), await service.admin.uidsOf('owner8')]).toEqual([[], [8]]);
  });
}
