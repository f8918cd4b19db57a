/** Tests that journal replay is idempotent and independent of order. */

import { Readable } from 'node:stream';
import { beforeEach, expect, test } from '@jest/globals';
import { uidAfterRestore } from '../../../app/domain/assignments/least-uid.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import type { JournalEntry } from '../../../app/storage/journal/entries.ts';
import { replayEntries, replayEntry } from '../../../app/storage/journal/replay.ts';
import { memoryCluster, storeOver } from './cassandra/test-store.ts';
import { accountOf, CREATED_AT, freshRecords } from './records.ts';

beforeEach(freshRecords);

async function replayed(...entries: readonly object[]) {
  const { store } = storeOver(memoryCluster());
  const before = accountOf(1);
  const user = { service: 'sync-1.5', email: `${before.uid}@host` };
  await store.createAccount(before, { replacesUid: undefined, events: [] });
  await store.addNode(user.service, { node: 'https://n.example', capacity: 10 });
  await store.assignUser(user, {
    seen: undefined,
    claims: { generation: BigInt(CREATED_AT), keysChangedAt: 1n, clientState: 'aa' },
  });
  const did = [];
  for (const entry of entries)
    did.push(
      await replayEntry({ uid: before.uid, at: CREATED_AT, ...entry } as JournalEntry, {
        store,
        accountsHost: 'host',
        now: Date.now,
      }),
    );
  const account = await store.sealedAccountByUid(before.uid, { clientAddress: 'test' });
  const told = (await store.eventsAfter(undefined, 10)).map(({ kind }) => kind);
  return { did, told, before, account, leastAtServices: (await store.findUser(user)).user?.generation };
}

test('assigns no Sync uid again that was assigned in bulk after the backup', async () => {
  const now = () => Date.UTC(2027, 0, 1);
  const assign = async (store: ReturnType<typeof storeOver>['store'], count: number) => {
    await store.addNode('sync-1.5', { node: 'https://n.example', capacity: 1000 });
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
    const uids = [];
    for (let index = 0; index < count; index += 1) {
      const user = { service: 'sync-1.5', email: `${index}@host` };
      const result = await store.assignUser(user, { seen: undefined, claims });
      uids.push('user' in result && result.user.uid);
    }
    return uids;
  };
  const lost = await assign(storeOver(memoryCluster(), { now }).store, 3);
  const { store: restored } = storeOver(memoryCluster(), { now });
  await restored.skipLostUids(now());
  expect(lost).toEqual([31_536_000, 31_536_001, 31_536_002]);
  expect(await assign(restored, 1)).toEqual([41_536_001]);
});

test('a second restore of one backup skips a uid for each second since the first', () => {
  const backupAt = Date.UTC(2027, 0, 1);
  const after = (seconds: number) => uidAfterRestore(41_536_000, { backupAt, now: backupAt + 1000 * seconds });
  expect([after(60), after(3660)]).toEqual([51_536_060, 51_539_660]);
});

test('disables a replaced password, keeps the keys, and revokes its credentials at token servers', async () => {
  const { did, before, account, leastAtServices } = await replayed(
    { kind: 'reset', generation: CREATED_AT + 9 },
    { kind: 'passwordChange', generation: CREATED_AT + 5 },
  );
  expect(did).toEqual(['mustReset', undefined]);
  expect(account).toEqual({ ...before, authSalt: 'f'.repeat(64) });
  expect(leastAtServices).toBe(BigInt(CREATED_AT + 8));
});

test("keeps a current password, and ignores another account's deletion", async () => {
  const { before, account } = await replayed(
    { kind: 'reset', generation: CREATED_AT },
    { kind: 'delete', uid: 'cd'.repeat(16) },
  );
  expect(account).toEqual(before);
});

test('reapplies a deletion, including at token servers, regardless of later entries', async () =>
  expect(await replayed({ kind: 'delete' }, { kind: 'verified' }, { kind: 'delete' })).toMatchObject({
    did: ['deleted', undefined, undefined],
    told: ['delete'],
    account: undefined,
    leastAtServices: 2n ** 63n - 1n,
  }));

test("reapplies a storage node's newest revocation, and leaves other nodes alone", async () => {
  const { store } = storeOver(memoryCluster(), { now: () => 100 });
  for (const node of ['stolen', 'other']) await store.addNode('sync-1.5', { node, capacity: 10 });
  const entries = [
    { node: 'stolen', at: 300, closed: true },
    { node: 'stolen', at: 200, closed: false },
    { node: 'other', at: 100, closed: true },
    { node: 'added later', at: 400, closed: false },
  ];
  await replayEntries(
    Readable.from(entries.map((entry) => ({ kind: 'nodeRevocation', down: entry.closed, ...entry }))),
    {
      replay: (entry) => replayEntry(entry, { store, accountsHost: 'host', now: Date.now }),
      atOnce: 4,
      clock: systemClock,
      onProgress: () => undefined,
    },
  );
  expect(await store.nodesOf('sync-1.5')).toMatchObject([
    { node: 'other', revokedAt: 100, closed: false, down: false },
    { node: 'stolen', revokedAt: 300, closed: true, down: true },
  ]);
});

test('reapplies an email verification', async () =>
  expect(await replayed({ kind: 'verified' })).toMatchObject({ did: ['verified'], account: { verified: true } }));
