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

  test('a revoked uid can read and delete, but not upload', async () => {
    await service.admin.revokeUploads(7);
    const statuses = async (uid: number) => {
      send = service.user(uid);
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
    const statuses = async (validAt: number) => {
      send = service.user(7, { valid_at: validAt });
      const paths = ['/storage/tabs/a', '/storage/tabs'];
      const responses = [await send('PUT', '/storage/tabs/a', { body: {} })];
      for (const path of [...paths, '/info/collections', '/info/collection_counts', '/info/quota'])
        responses.push(await send('GET', path));
      for (const path of [...paths, '/storage']) responses.push(await send('DELETE', path));
      return [...new Set(responses.map(({ status }) => status))];
    };
    expect([await statuses(START - 1), await statuses(START)]).toEqual([[401], [200]]);
  });

  test("a dbwriter measures and deletes one user's data, also after a revocation", async () => {
    const { admin } = service;
    for (const uid of [7, 8]) await service.user(uid)('PUT', '/storage/tabs/a', { body: { payload: 'é' } });
    await admin.revokeTokens(7, START);
    await admin.deleteData(7);
    expect([[...(await admin.usageOf(7))], [...(await admin.usageOf(8))]]).toEqual([[], [['tabs', 2]]]);
  });
}
