/** Tests that seeded benchmark accounts can be read like real ones. */

import { expect, test } from '@jest/globals';
import { openHawkKey, storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { liveSession } from '../../../app/storage/live-tokens.ts';
import { fillStore, seededEmail } from '../../../tools/bench/fill-store.ts';
import { REQUESTER } from '../../app/storage/records.ts';
import { openEmbedded, temporaryFile } from '../../app/storage/sql/temporary.ts';

test('seeds the requested number of accounts, with live sessions whose Hawk keys decrypt', async () => {
  const { file, remove } = await temporaryFile();
  const usable = await fillStore({ file, accounts: 100, sessionsUsable: 10, progress: () => undefined });
  const store = openEmbedded(file, { migrate: false });
  expect(usable).toHaveLength(10);
  for (const { id, key } of usable) {
    const found = await store.sessionWithAccount(storedTokenId(id), REQUESTER);
    const live = liveSession(found, { now: Date.now(), maxIdleMs: 60_000 });
    expect(live?.account.verified).toBe(true);
    expect(openHawkKey(live?.token.sealedHawkKey ?? '', id).toString('hex')).toBe(key);
  }
  expect(await store.accountByEmail(seededEmail(99), REQUESTER)).toBeDefined();
  expect(await store.accountByEmail(seededEmail(100), REQUESTER)).toBeUndefined();
  await store.close();
  await remove();
});
