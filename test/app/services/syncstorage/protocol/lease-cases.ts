/** Tests each rule of the lease, which lets one device at a time fill an empty storage. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { OPERATOR_VALID_AT } from '../../../../../app/domain/assignments/token-payload.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { type OpenService, type ProtocolService, type SendRequest, START } from '../support/storage-service.ts';

const ALL_ENGINES = ['clients', 'prefs', 'passwords', 'tabs', 'bookmarks', 'addons', 'forms', 'history'];
const META = '/storage/meta/global';

/** The requests of one token. Each resolves to its status code. */
function deviceOf(send: SendRequest, syncID: string) {
  const status = async (...request: Parameters<SendRequest>) => (await send(...request)).status;
  let modified = '0';
  const putMeta = async (content: object) => {
    const body = { payload: JSON.stringify({ syncID, storageVersion: 5, ...content }) };
    const response = await send('PUT', META, { body, headers: { 'x-if-unmodified-since': modified } });
    if (response.status === 200) modified = response.text;
    return response.status;
  };
  return {
    send,
    status,
    start: () => {
      modified = '0';
      return putMeta({});
    },
    finishWithoutList: () => putMeta({}),
    finish: (names = ALL_ENGINES, declined: readonly string[] = []) =>
      putMeta({ engines: Object.fromEntries(names.map((name) => [name, { version: 1, syncID: name }])), declined }),
    readMeta: () => status('GET', META),
    put: (path: string) => status('PUT', `/storage/${path}`, { body: { payload: syncID } }),
    /** Gives this device another token. */
    renew: (renewed: SendRequest) => {
      send = renewed;
    },
  };
}

export function leaseCases(open: OpenService): void {
  let service: ProtocolService;
  let first: ReturnType<typeof deviceOf>;
  let second: ReturnType<typeof deviceOf>;
  const tokenNamed = (salt: string, claims = {}) => service.user(7, { salt, valid_at: START, ...claims });
  const wait = (ms: number) => {
    service.clock.ms += ms;
  };
  const operatorRead = async (path: string) =>
    (await tokenNamed('operator', { valid_at: OPERATOR_VALID_AT })('GET', `/storage/${path}`)).json;
  const storedLease = async () => {
    const task = service.operations.readLease({ uid: 7, validAt: OPERATOR_VALID_AT });
    let step = task.next();
    for (; !step.done; step = task.next()) await step.value;
    return step.value.text;
  };
  beforeEach(async () => {
    service = await open();
    first = deviceOf(tokenNamed('first'), 'first');
    second = deviceOf(tokenNamed('second'), 'second');
  });
  afterEach(() => service.close());

  describe('during a first sync', () => {
    beforeEach(async () => {
      await first.start();
      await first.put('passwords/a');
    });

    test.each<Parameters<SendRequest>>([
      ['GET', META, {}],
      ['PUT', META, { body: { payload: '{"syncID":"second"}' } }],
      ['PUT', '/storage/crypto/keys', { body: { payload: 'keys' } }],
      ['PUT', '/storage/passwords/a', { body: { payload: 'second' } }],
      ['POST', '/storage/passwords', { body: [{ id: 'a', payload: 'second' }, { id: 'b' }] }],
      ['POST', '/storage/passwords?batch=true', { body: [{ id: 'b' }] }],
      ['DELETE', '/storage/passwords/a', {}],
      ['DELETE', '/storage/passwords', {}],
      ['DELETE', '/storage', {}],
      ['DELETE', '', {}],
    ])("another token's %s %s gets 503 and changes nothing", async (...request) => {
      expect(await second.send(...request)).toMatchObject({ status: 503, headers: { 'retry-after': '10' } });
      expect(await operatorRead('passwords?full=1')).toMatchObject([{ id: 'a', payload: 'first' }]);
    });

    test('other reads and other users are served', async () => {
      for (const path of ['/info/collections', '/storage/passwords', '/storage/passwords/a'])
        expect(await second.status('GET', path)).toBe(200);
      expect(await deviceOf(service.user(8), 'other').start()).toBe(200);
    });

    test('the finished record ends the lease', async () => {
      expect([await first.readMeta(), await first.finish(), await second.readMeta()]).toEqual([200, 200, 200]);
      expect(await storedLease()).toBeNull();
    });

    test('a record that was finished without the rules, as by an earlier release, ends the lease', async () => {
      const body = [{ id: 'global', payload: '{"syncID":"first","engines":{}}' }];
      await first.send('POST', '/storage/meta', { body });
      expect(await second.readMeta()).toBe(200);
      expect(await storedLease()).toBeNull();
    });

    test("the holder's own wipe keeps the lease, but ordinary uploads are then accepted", async () => {
      await first.send('DELETE', '/storage');
      expect([await second.readMeta(), await second.start(), await second.put('crypto/keys')]).toEqual([503, 503, 503]);
      expect([await second.put('meta/syncids'), await second.put('tabs/second')]).toEqual([503, 200]);
    });

    test.each<Parameters<SendRequest>>([
      ['PUT', '/storage/passwords/a', { body: { payload: 'changed' } }],
      ['POST', '/storage/passwords', { body: [{ id: 'b' }, { id: 'c' }] }],
      ['POST', '/storage/bookmarks?batch=true', { body: [{ id: 'b' }] }],
      ['DELETE', '/storage/history', {}],
    ])("the lease ends 50 s after the holder's %s %s", async (...request) => {
      wait(40_000);
      await first.send(...request);
      wait(49_990);
      await first.readMeta();
      expect(await second.readMeta()).toBe(503);
      wait(10);
      expect(await second.readMeta()).toBe(404);
    });

    test('the lease ends after 30 minutes, however often its holder writes or starts again', async () => {
      for (let step = 0; step < 59; step += 1) {
        wait(30_000);
        await first.send('DELETE', '/storage');
        expect([await first.start(), await second.readMeta()]).toEqual([200, 503]);
      }
      wait(30_000);
      expect([await first.put('passwords/a'), await second.start()]).toEqual([200, 200]);
    });

    test('setting the clock back does not extend the lease', async () => {
      wait(-HOUR_MS);
      expect(await second.start()).toBe(200);
    });

    test("another token's read of an expired lease deletes nothing, and the holder can continue", async () => {
      wait(MINUTE_MS);
      expect(await second.readMeta()).toBe(404);
      expect([await first.put('bookmarks/a'), await second.readMeta(), await first.finish()]).toEqual([200, 503, 200]);
    });

    test('a holder with a renewed token continues after a minute', async () => {
      first.renew(tokenNamed('renewed'));
      expect(await first.finish()).toBe(503);
      wait(MINUTE_MS);
      expect([await first.put('bookmarks/a'), await first.finish(), await second.readMeta()]).toEqual([200, 200, 200]);
    });

    test('with meta/syncids, an expired lease leaves meta/global as it is', async () => {
      await first.put('meta/syncids');
      wait(MINUTE_MS);
      expect([await second.start(), await second.readMeta()]).toEqual([412, 200]);
    });

    test.each([
      ['a deletion of the data or the account', () => service.admin.deleteData(7)],
      ['a purge', () => tokenNamed('purge', { valid_at: OPERATOR_VALID_AT })('DELETE', '')],
    ])('%s does not wait, and deletes the lease', async (_name, deleteData) => {
      await deleteData();
      expect(await storedLease()).toBeNull();
      expect(await operatorRead('passwords')).toEqual([]);
    });
  });

  describe('no lease is taken', () => {
    afterEach(async () => expect(await storedLease()).toBeNull());

    test('by a read, a wipe or an upload', async () => {
      expect([await first.readMeta(), await first.status('DELETE', '/storage')]).toEqual([404, 200]);
      expect([await first.put('passwords/a'), await second.put('passwords/b')]).toEqual([200, 200]);
    });

    test.each([
      ["a phone's record", '{"syncID":"a","engines":{"tabs":{}}}'],
      ['other text', 'text'],
      ['null', 'null'],
      ['an oversized record', JSON.stringify({ syncID: 'a', padding: 'x'.repeat(20_000) })],
    ])('by %s', async (_name, payload) => {
      expect([await first.status('PUT', META, { body: { payload } }), await second.readMeta()]).toEqual([200, 200]);
    });

    test("by the operator's token, whose unfinished record is then never replaced", async () => {
      await deviceOf(tokenNamed('operator', { valid_at: OPERATOR_VALID_AT }), 'earlier').start();
      wait(HOUR_MS);
      expect([await second.readMeta(), await second.start()]).toEqual([200, 412]);
    });

    test("by a deleted account's token", async () => {
      await service.admin.revokeUploads(7);
      expect(await first.start()).toBe(401);
    });
  });

  describe('after a takeover', () => {
    async function takeOver(): Promise<void> {
      wait(MINUTE_MS);
      const statuses = [await second.start(), await second.put('crypto/keys'), await second.put('passwords/b')];
      expect([...statuses, await second.finish()]).toEqual([200, 200, 200, 200]);
    }

    test('the former holder changes nothing until it has read meta/global again', async () => {
      await first.start();
      await first.put('clients/a');
      await takeOver();
      wait(HOUR_MS);
      for (const path of ['/storage', '/storage/passwords', '/storage/passwords/b'])
        expect(await first.status('DELETE', path)).toBe(503);
      expect([await first.put('passwords/b'), await first.finish()]).toEqual([503, 503]);
      expect(await operatorRead('passwords?full=1')).toMatchObject([{ id: 'b', payload: 'second' }]);
      expect([await first.status('GET', '/storage/crypto/keys'), await first.readMeta()]).toEqual([200, 200]);
      expect(await first.status('DELETE', '/storage/passwords')).toBe(200);
      expect(await storedLease()).toBeNull();
    });

    test('a former holder that never had keys finds none, until it has read meta/global again', async () => {
      await first.start();
      await takeOver();
      const readKeys = (device = first) => device.status('GET', '/storage/crypto/keys');
      expect([await readKeys(), await readKeys(second)]).toEqual([404, 200]);
      expect([await first.status('DELETE', '/storage'), await first.readMeta(), await readKeys()]).toEqual([
        503, 200, 200,
      ]);
    });

    test('a successor finds no keys until its next write, so that it cannot skip its wipe', async () => {
      await first.start();
      await first.put('crypto/keys');
      wait(MINUTE_MS);
      const readKeys = () => second.status('GET', '/storage/crypto/keys');
      expect([await second.start(), await readKeys()]).toEqual([200, 404]);
      expect([await second.put('crypto/keys'), await readKeys()]).toEqual([200, 200]);
    });

    test("a phone's wipe is a takeover too", async () => {
      await first.start();
      wait(MINUTE_MS);
      expect([await second.status('DELETE', ''), await second.finish()]).toEqual([200, 200]);
      expect(await first.status('DELETE', '/storage/passwords')).toBe(503);
    });

    test.each(['/storage', '/storage/passwords'])(
      'DELETE %s with a renewed token makes that a former holder, which must download the setup again',
      async (path) => {
        await first.start();
        await takeOver();
        wait(DAY_MS);
        first.renew(tokenNamed('renewed'));
        const now = service.clock.ms / 1000;
        expect([await first.status('DELETE', path), await first.status('DELETE', path)]).toEqual([503, 503]);
        expect((await second.send('GET', '/info/collections')).json).toMatchObject({ crypto: now, meta: now + 0.01 });
        expect(await operatorRead('crypto/keys')).toMatchObject({ payload: 'second', modified: now });
        expect(await operatorRead('passwords')).toEqual(['b']);
        expect(await first.status('GET', '/storage/crypto/keys')).toBe(404);
        expect([await first.readMeta(), await first.status('DELETE', path)]).toEqual([200, 200]);
      },
    );

    const deleteAs = (name: string) => deviceOf(tokenNamed(name), name).status('DELETE', '/storage/history');

    test('the successor, and then the last reader of meta/global, can delete collections', async () => {
      await first.start();
      await takeOver();
      expect(await deleteAs('second')).toBe(200);
      await tokenNamed('third')('GET', META);
      expect(await deleteAs('third')).toBe(200);
    });

    test.each([
      ['clients/a', 200],
      ['crypto/keys', 503],
    ])("if the former holder's last write was %s, a deletion after info/collections gets %i", async (path, status) => {
      await first.start();
      await first.put(path);
      await takeOver();
      await tokenNamed('renewed')('GET', '/info/collections');
      expect(await deleteAs('renewed')).toBe(status);
    });

    test("info/collections permits no deletion until the successor's first sync is finished", async () => {
      await first.start();
      await first.put('clients/a');
      wait(MINUTE_MS);
      await second.start();
      wait(MINUTE_MS);
      await tokenNamed('renewed')('GET', '/info/collections');
      expect(await deleteAs('renewed')).toBe(503);
    });

    test.each([
      ['clients/a', [503, 200, 200, 200]],
      ['crypto/keys', [503, 503, 503, 200]],
    ])("if the former holder's last write was %s, unknown tokens' deletions get %j", async (path, expected) => {
      await first.start();
      await first.put(path);
      await takeOver();
      const statuses: number[] = [];
      for (const name of ['a', 'b', 'c', 'd']) statuses.push(await deleteAs(name));
      expect(statuses).toEqual(expected);
    });

    test('any token can delete a collection that is not listed, as Firefox does to turn its type on', async () => {
      await first.start();
      await takeOver();
      expect(await deviceOf(tokenNamed('third'), 'third').status('DELETE', '/storage/creditcards')).toBe(200);
    });

    test('the last four former holders are remembered, for 30 days', async () => {
      for (let index = 0; index < 20; index += 1) {
        expect(await deviceOf(tokenNamed(`token${index}`), `sync${index}`).start()).toBe(200);
        wait(MINUTE_MS);
      }
      await takeOver();
      expect(JSON.parse((await storedLease()) ?? '').formerHolders).toHaveLength(4);
      wait(30 * DAY_MS - 10);
      expect(await deviceOf(tokenNamed('token19'), 'sync19').put('tabs/a')).toBe(503);
      wait(10);
      await second.put('tabs/second');
      expect(await storedLease()).toBeNull();
    });
  });

  describe('the first list of engines', () => {
    beforeEach(async () => void (await first.start()));

    test.each([
      [['clients'], []],
      [['tabs'], []],
      [['clients', 'tabs'], ['history']],
      [['clients', 'tabs'], ['passwords']],
      [['clients', 'tabs'], ['bookmarks']],
    ])('%j with %j declined gets 503, and the full list is then accepted', async (engines, declined) => {
      expect([await first.finish(engines, declined), await first.finish()]).toEqual([503, 200]);
    });

    test.each([
      [
        ['clients', 'tabs'],
        ['passwords', 'bookmarks'],
      ],
      [
        ['clients', 'prefs', 'passwords'],
        ['bookmarks', 'addons', 'history'],
      ],
      [ALL_ENGINES.filter((name) => name !== 'passwords'), []],
      [['clients', 'prefs', 'creditcards'], []],
      [ALL_ENGINES.filter((name) => name !== 'history'), []],
      [['clients', 'prefs', 'passwords'], []],
      [['clients', 'prefs', 'passwords', 'bookmarks', 'addons', 'addresses'], []],
      [['clients', 'passwords', 'tabs', 'bookmarks'], ['prefs']],
      [['clients', 'passwords', 'bookmarks'], []],
      [
        ['clients', 'passwords', 'bookmarks'],
        ['tabs', 'prefs', 'addons', 'history'],
      ],
      [['clients', 'prefs', 'passwords', 'addressbooks', 'calendars'], []],
    ])('%j with %j declined is accepted', async (engines, declined) => {
      expect(await first.finish(engines, declined)).toBe(200);
    });

    test('may be left out only an hour after the start', async () => {
      wait(HOUR_MS - 1000);
      expect(await first.finishWithoutList()).toBe(503);
      wait(1000);
      expect(await first.finishWithoutList()).toBe(200);
    });

    test('may be partial with meta/syncids beside it', async () => {
      await first.put('meta/syncids');
      expect(await first.finish(['tabs'])).toBe(200);
    });

    test('may have only tabs two hours after a second device has tried, however long the first one was alone', async () => {
      wait(DAY_MS);
      expect([await first.finish(['tabs']), await second.start()]).toEqual([503, 200]);
      wait(2 * HOUR_MS - 1000);
      const third = deviceOf(tokenNamed('third'), 'third');
      expect([await third.start(), await third.finish(['tabs'])]).toEqual([200, 503]);
      wait(1000);
      expect(await third.finish(['tabs'])).toBe(200);
    });

    test('may have only tabs two hours after the first takeover, however often devices start again', async () => {
      const statuses: number[] = [];
      for (let index = 0; index < 4; index += 1) {
        wait(45 * MINUTE_MS);
        const device = deviceOf(tokenNamed(`token${index}`), `sync${index}`);
        await device.start();
        statuses.push(await device.finish(['clients', 'tabs']));
      }
      expect(statuses).toEqual([503, 503, 503, 200]);
    });

    test("waits two more hours after the successor's own full sync was rejected", async () => {
      wait(MINUTE_MS);
      await second.start();
      wait(HOUR_MS);
      second.renew(tokenNamed('renewed'));
      expect(await second.status('DELETE', '/storage/passwords')).toBe(503);
      wait(1.5 * HOUR_MS);
      const third = deviceOf(tokenNamed('third'), 'third');
      expect([await third.start(), await third.finish(['tabs'])]).toEqual([200, 503]);
    });

    test('does not limit later lists', async () => {
      expect([await first.finish(), await first.finish(['tabs'])]).toEqual([200, 200]);
    });
  });
}
