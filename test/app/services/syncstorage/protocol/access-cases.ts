/** Tests what revoked uids and revoked tokens can still do, and the dbwriters' other operations. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type OpenService, type ProtocolService, type SendRequest, START } from '../support/storage-service.ts';

export function accessCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  test('only tokens from after the last revocation of a uid can upload', async () => {
    const upload = async (validAt: number) =>
      (await service.user(7, { valid_at: validAt })('PUT', '/storage/tabs/a', { body: {} })).status;
    await service.admin.revokeUploads(7);
    expect([await upload(START + 9), await upload(START + 10)]).toEqual([401, 200]);
    service.clock.ms += 2000;
    await service.admin.revokeUploads(7);
    expect([await upload(START + 2009), await upload(START + 2010)]).toEqual([401, 200]);
    service.clock.ms = START;
    await service.admin.revokeUploads(7);
    expect(await upload(START + 2009)).toBe(401);
  });

  const statusesOf = async (claims: object) => {
    send = service.user(7, claims);
    const paths = ['/storage/tabs/a', '/storage/tabs'];
    const responses = [await send('PUT', '/storage/tabs/a', { body: {} })];
    for (const path of [
      ...paths,
      '/info/collections',
      '/info/collection_counts',
      '/info/collection_usage',
      '/info/quota',
    ])
      responses.push(await send('GET', path));
    for (const path of [...paths, '/storage']) responses.push(await send('DELETE', path));
    return [...new Set(responses.map(({ status }) => status))];
  };

  test.each([
    ['GET', '/info/collections'],
    ['GET', '/storage/tabs'],
    ['GET', '/storage/tabs/a'],
    ['DELETE', '/storage'],
  ] as const)('%s %s claims a uid for good, and tokens without an owner claim nothing', async (method, path) => {
    const operator = { fxa_uid: 'nobody', valid_at: Number.MAX_SAFE_INTEGER };
    expect([await statusesOf({}), await statusesOf(operator)]).toEqual([[200], [200]]);
    await service.user(7, { fxa_uid: 'aná' })(method, path);
    const statuses = [];
    for (const claims of [{ fxa_uid: 'Aná' }, { fxa_uid: 'aná' }, {}, operator, { fxa_uid: 'bob' }])
      statuses.push(await statusesOf(claims));
    expect(statuses).toEqual([[401], [200], [200], [200], [401]]);
  });

  test("an owner's uids are listed while they have data", async () => {
    for (const [uid, owner] of ['ana', 'ana', 'bob'].entries())
      await service.user(uid + 1, { fxa_uid: owner })('PUT', '/storage/tabs/a', { body: {} });
    await service.admin.deleteData(1);
    const { uidsOf, ownerOf } = service.admin;
    expect([await uidsOf('ana'), await uidsOf('Ana')]).toEqual([[2], []]);
    expect([await ownerOf(1), await ownerOf(9)]).toEqual(['ana', null]);
  });

  test('a revoked uid can read and delete, but not upload', async () => {
    await service.admin.revokeUploads(7);
    const statuses = async (uid: number) => {
      send = service.user(uid, { valid_at: START - 1 });
      const responses = [
        await send('GET', '/storage/forms'),
        await send('DELETE', '/storage/forms'),
        await send('PUT', '/storage/forms/a', { body: {} }),
        await send('POST', '/storage/forms', { body: [] }),
      ];
      return responses.map(({ status }) => status);
    };
    expect(await statuses(7)).toEqual([200, 200, 401, 401]);
    expect(await statuses(8)).toEqual([200, 200, 200, 200]);
  });

  test('a revocation time rejects every request with an earlier token, and never falls', async () => {
    for (const time of [START, START - 1]) await service.admin.revokeTokens(7, time);
    const statuses = (validAt: number) => statusesOf({ valid_at: validAt });
    expect([await statuses(START - 1), await statuses(START)]).toEqual([[401], [200]]);
  });

  test("a user's last upload is their newest record outside meta and crypto", async () => {
    const put = (uid: number, path: string) => service.user(uid)('PUT', `/storage/${path}`, { body: { payload: 'x' } });
    await put(7, 'meta/global');
    expect([await service.admin.lastUploadOf(7), await service.admin.lastUploadOf(9)]).toEqual([0, 0]);
    for (const path of ['tabs/a', 'history/a']) await put(7, path);
    const { text } = await put(7, 'history/b');
    for (const uid of [7, 8]) await put(uid, uid === 7 ? 'crypto/keys' : 'tabs/a');
    expect(await service.admin.lastUploadOf(7)).toBe(Math.round(Number(text) * 100));
  });

  test("a dbwriter measures and deletes one user's data, also after a revocation", async () => {
    const { admin } = service;
    for (const uid of [7, 8]) await service.user(uid)('PUT', '/storage/tabs/a', { body: { payload: 'é' } });
    await admin.revokeTokens(7, START);
    await admin.deleteData(7);
    expect([[...(await admin.usageOf(7))], [...(await admin.usageOf(8))]]).toEqual([[], [['tabs', 2]]]);
  });

  test('a second revocation also rejects the tokens from after the first', async () => {
    for (const time of [START - 1, START]) await service.admin.revokeTokens(7, time);
    expect(await statusesOf({ valid_at: START - 1 })).toEqual([401]);
  });

  test('a token without valid_at counts as issued a day before its expiry', async () => {
    await service.admin.revokeTokens(7, START);
    const expires = START / 1000 + 86_400;
    expect([await statusesOf({ expires: expires - 1 }), await statusesOf({ expires })]).toEqual([[401], [200]]);
  });

  test("a revoked uid gets 401 before an upload's condition or batch is checked", async () => {
    send = service.user(7, { valid_at: START });
    await send('PUT', '/storage/tabs/a', { body: {} });
    await service.admin.revokeUploads(7);
    const headers = { 'x-if-unmodified-since': '0' };
    for (const query of ['', '?batch=true', '?batch=unknown'])
      expect((await send('POST', `/storage/tabs${query}`, { body: [], headers })).status).toBe(401);
  });
}
