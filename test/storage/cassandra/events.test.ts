/**
 * Tests that the Cassandra store emits one event for each applied change and none otherwise, even if the writer
 * crashes.
 */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { AccountEvent, SealedAccountRecord } from '../../../app/storage/records.ts';
import { accountOf, BIRTH, eventOf, freshRecords, passwordOf, REQUESTER } from '../records.ts';
import { faultyClient } from './faulty-client.ts';
import { memoryRing, newRegion, storeOver } from './ring-store.ts';

describe('the Cassandra event feed', () => {
  const ring = memoryRing();

  let region: string;
  let store: AccountStore;
  beforeEach(() => {
    freshRecords();
    region = newRegion();
    ({ store } = storeOver(ring, { region }));
  });

  const told = async () => (await store.eventsAfter(undefined, 10)).map(({ kind, uid }) => ({ kind, uid }));
  const create = (by: AccountStore, account: SealedAccountRecord) =>
    by.createAccount(account, { replacesUid: undefined, events: [eventOf('verified', account)] });

  /** Creates a store that crashes just before or after its first LWT. */
  function dyingStore({ decides }: { decides: boolean }) {
    const death = Promise.withResolvers<void>();
    const client: typeof ring.client = {
      ...ring.client,
      decide: async (...asked) => {
        if (decides) await ring.client.decide(...asked);
        death.resolve();
        return new Promise<never>(() => undefined);
      },
    };
    return { dying: storeOver(ring, { client, region }).store, death: death.promise };
  }

  const CHANGES: readonly {
    readonly kind: AccountEvent['kind'];
    readonly take: (
      by: AccountStore,
      account: SealedAccountRecord,
      events: readonly AccountEvent[],
    ) => Promise<unknown>;
  }[] = [
    { kind: 'verified', take: (by, account, events) => by.markVerified(account, { unlock: false, events }) },
    {
      kind: 'reset',
      take: (by, account, events) =>
        by.setPassword(account, { seenGeneration: BIRTH, password: passwordOf(1, BIRTH + 1), events }),
    },
    {
      kind: 'delete',
      take: (by, account, events) => by.deleteAccount(account, { deadAt: BIRTH, onlyUnverified: false, events }),
    },
  ];

  describe.each(CHANGES)('$kind', ({ kind, take }) => {
    test.each([true, false])(
      'is delivered after a crash only if the LWT was applied (applied: %s)',
      async (decides) => {
        const account = accountOf(1);
        await store.createAccount(account, { replacesUid: undefined, events: [] });
        const { dying, death } = dyingStore({ decides });
        const event = { ...eventOf(kind, account), details: { generation: BIRTH + 1 } };
        await Promise.race([take(dying, account, [event]), death]);
        const expected = decides ? [{ kind, uid: account.uid }] : [];
        expect(await told()).toEqual(expected);
        expect(await told()).toEqual(expected);
      },
    );
  });

  test('delivers the event of an applied create after a crash', async () => {
    const account = accountOf(1, { verified: true });
    const { dying, death } = dyingStore({ decides: true });
    await Promise.race([create(dying, account), death]);
    expect(await told()).toEqual([{ kind: 'verified', uid: account.uid }]);
  });

  test('does not apply a change whose event cannot be written', async () => {
    const account = accountOf(1);
    const client = faultyClient(ring.client, { writeEvent: ['refused'] });
    await expect(create(storeOver(ring, { client, region }).store, account)).rejects.toThrow(StoreUnavailable);
    expect(await store.accountByEmail(account.normalizedEmail, REQUESTER)).toBeUndefined();
    expect(await told()).toEqual([]);
  });

  test('emits no event for a failed change', async () => {
    const account = accountOf(1);
    const client = faultyClient(ring.client, { createAccount: ['refused'] });
    await expect(create(storeOver(ring, { client, region }).store, account)).rejects.toThrow(StoreUnavailable);
    expect(await told()).toEqual([]);
    expect(await create(store, account)).toBe('created');
    expect(await create(store, account)).toBe('email-taken');
    expect(await told()).toEqual([{ kind: 'verified', uid: account.uid }]);
  });

  test('hides an event for 15 seconds', async () => {
    let ms = BIRTH;
    const read: typeof ring.client.read = async (...asked) =>
      asked[0].includes('system.local') ? [{ ms }] : ring.client.read(...asked);
    const { store: timed } = storeOver(ring, { client: { ...ring.client, read }, region });
    await create(timed, accountOf(1));
    ms += 14_999;
    expect(await timed.eventsAfter(undefined, 10)).toEqual([]);
    ms += 1;
    expect(await timed.eventsAfter(undefined, 10)).toHaveLength(1);
  });
});
