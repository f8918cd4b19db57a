/** Tests how long an idle lease lasts, which depends on the sessions of its holder and of the caller. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { type OpenService, type ProtocolService, START } from '../support/storage-service.ts';

const META = '/storage/meta/global';
const UNFINISHED = { body: { payload: '{"syncID":"a"}' } };
const FINISHED = { body: { payload: '{"syncID":"a","engines":{"passwords":{}}}' } };
const RECORD = { body: { payload: 'first' } };
const LAPTOP = 'a'.repeat(64);
const DESK = 'b'.repeat(64);

export function leaseSessionCases(open: OpenService): void {
  let service: ProtocolService;
  const token = (salt: string, sid: string | undefined, uid = 7) => service.user(uid, { salt, sid });
  const holder = () => token('holder', LAPTOP);
  const other = () => token('other', DESK);
  const wait = (ms: number) => {
    service.clock.ms += ms;
  };
  /** The statuses of the caller's reads of `meta/global`, just before and just after `ms` have passed. */
  const statusesAround = async (ms: number, caller = other()) => {
    wait(ms - 10);
    const before = await caller('GET', META);
    wait(10);
    return [before.status, (await caller('GET', META)).status];
  };
  beforeEach(async () => {
    service = await open({ waitClock: { now: () => service.clock.ms, sleep: async () => wait(1000) } });
  });
  afterEach(() => service.close());

  test("against another session, the lease ends ten minutes after the holder's last write", async () => {
    await holder()('PUT', META, UNFINISHED);
    wait(9 * MINUTE_MS);
    await holder()('PUT', '/storage/passwords/a', RECORD);
    expect(await statusesAround(10 * MINUTE_MS)).toEqual([503, 404]);
  });

  test('a stalled holder keeps its upload and finishes, and another user is not delayed', async () => {
    await holder()('PUT', META, UNFINISHED);
    await holder()('PUT', '/storage/passwords/a', RECORD);
    wait(2 * MINUTE_MS);
    const refused = [
      await other()('DELETE', '/storage'),
      await other()('DELETE', '/storage/passwords'),
      await other()('PUT', META, UNFINISHED),
      await other()('POST', '/storage/passwords', { body: [{ id: 'a', payload: 'second' }] }),
    ];
    expect(refused.map(({ status }) => status)).toEqual([503, 503, 503, 503]);
    expect((await token('other', DESK, 8)('PUT', META, UNFINISHED)).status).toBe(200);
    expect((await holder()('PUT', META, FINISHED)).status).toBe(200);
    expect((await other()('GET', '/storage/passwords/a')).json).toMatchObject({ payload: 'first' });
  });

  test("another session's request still waits only 50 s", async () => {
    await holder()('PUT', META, UNFINISHED);
    expect([(await other()('GET', '/info/collections')).status, service.clock.ms - START]).toEqual([200, 50_000]);
    expect((await other()('GET', META)).status).toBe(503);
  });

  test.each([
    ['the caller has the same session', LAPTOP, LAPTOP],
    ["the holder's token names no session", undefined, DESK],
    ["the caller's token names no session", LAPTOP, undefined],
    ['neither token names a session', undefined, undefined],
  ])('the lease ends after 50 s if %s', async (_name, holderSession, callerSession) => {
    await token('holder', holderSession)('PUT', META, UNFINISHED);
    expect(await statusesAround(50_000, token('other', callerSession))).toEqual([503, 404]);
  });

  test('the lease ends after 50 s if its holder is signed out', async () => {
    await holder()('PUT', META, UNFINISHED);
    await service.admin.signOut([LAPTOP]);
    expect(await statusesAround(50_000)).toEqual([503, 404]);
  });

  test("a third session's sign-out does not shorten the lease", async () => {
    await holder()('PUT', META, UNFINISHED);
    await service.admin.signOut(['c'.repeat(64)]);
    expect(await statusesAround(10 * MINUTE_MS)).toEqual([503, 404]);
  });

  test('the lease ends after 50 s if meta/syncids exists, and meta/global stays', async () => {
    await holder()('PUT', META, UNFINISHED);
    await holder()('PUT', '/storage/meta/syncids', RECORD);
    expect(await statusesAround(50_000)).toEqual([503, 200]);
  });

  test('after a takeover, the ten minutes protect the successor', async () => {
    await holder()('PUT', META, UNFINISHED);
    wait(10 * MINUTE_MS);
    expect((await other()('PUT', META, UNFINISHED)).status).toBe(200);
    expect(await statusesAround(10 * MINUTE_MS, token('renewed', LAPTOP))).toEqual([503, 404]);
  });

  test('the lease still ends 30 minutes after its start', async () => {
    await holder()('PUT', META, UNFINISHED);
    for (let step = 0; step < 3; step += 1) {
      wait(9 * MINUTE_MS);
      await holder()('PUT', '/storage/passwords/a', RECORD);
    }
    expect(await statusesAround(3 * MINUTE_MS)).toEqual([503, 404]);
  });
}
