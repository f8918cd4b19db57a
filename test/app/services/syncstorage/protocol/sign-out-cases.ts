/** Tests that a signed-out session's tokens are refused, and no others. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { HOUR_MS } from '../../../../../app/platform/durations.ts';
import type { OpenService, ProtocolService } from '../support/storage-service.ts';

const LAPTOP = 'a'.repeat(64);
const DESK = 'b'.repeat(64);
/** It shares a bucket of the filter with the laptop's session. */
const PHONE = `${'a'.repeat(63)}b`;

export function signOutCases(open: OpenService): void {
  let service: ProtocolService;
  beforeEach(async () => {
    service = await open();
  });
  afterEach(() => service.close());

  const read = async (sid: string, uid = 7) => (await service.user(uid, { sid })('GET', '/info/collections')).status;

  test.each([
    ['GET', '/info/collections'],
    ['GET', '/info/quota'],
    ['GET', '/storage/passwords?full=1'],
    ['GET', '/storage/passwords/bank'],
    ['PUT', '/storage/passwords/bank'],
    ['DELETE', '/storage/passwords/bank'],
    ['DELETE', '/storage'],
  ] as const)('%s %s is refused for the signed-out session alone, and changes nothing', async (method, path) => {
    const send = (claims: object) =>
      service.user(7, claims)(method, path, method === 'PUT' ? { body: { payload: 'new' } } : {});
    const save = (sid: string) =>
      service.user(7, { sid })('PUT', '/storage/passwords/bank', { body: { payload: 'old' } });
    await save(LAPTOP);
    await service.admin.signOut([LAPTOP]);
    expect((await send({ sid: LAPTOP })).status).toBe(401);
    expect((await service.user(7)('GET', '/storage/passwords/bank')).json).toMatchObject({ payload: 'old' });
    const statuses = [];
    for (const claims of [{ sid: DESK }, { sid: PHONE }, {}]) {
      await save(DESK);
      statuses.push((await send(claims)).status);
    }
    expect(statuses).toEqual([200, 200, 200]);
  });

  test('a sign-out also holds for a uid that its user gets afterwards', async () => {
    await service.admin.signOut([LAPTOP]);
    expect([await read(LAPTOP, 99), await read(DESK, 99)]).toEqual([401, 200]);
  });

  test("a sign-out outlasts a certificate and that certificate's last token, and is then deleted", async () => {
    await service.admin.signOut([LAPTOP]);
    service.clock.ms += 50 * HOUR_MS - 10;
    await service.admin.signOut([DESK]);
    expect(await read(LAPTOP)).toBe(401);
    service.clock.ms += 10;
    await service.admin.signOut([DESK]);
    expect(await service.sql('SELECT sessionId FROM signOuts')).toEqual([{ sessionId: DESK }]);
  });

  test('a repeated sign-out counts from the later time', async () => {
    await service.admin.signOut([LAPTOP]);
    service.clock.ms += HOUR_MS;
    await service.admin.signOut([LAPTOP, LAPTOP]);
    service.clock.ms += 50 * HOUR_MS - 10;
    expect(await read(LAPTOP)).toBe(401);
  });
}
