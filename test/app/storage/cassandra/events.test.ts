/**
 * Tests that the Cassandra store emits one event for each applied change and none otherwise, even if the writer
 * crashes.
 */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { AccountEvent, SealedAccountRecord } from '../../../../app/storage/records.ts';
import { accountOf, CREATED_AT, eventOf, freshRecords, passwordOf, REQUESTER } from '../records.ts';
import { faultyClient } from './faulty-client.ts';
import { memoryCluster, newRegion, storeOver } from './test-store.ts';

describe('the Cassandra event feed', () => {
  const cluster = memoryCluster();

  let region: string;
  let store: AccountStore;
  beforeEach(() => {
    freshRecords();
    region = newRegion();
    ({ store } = storeOver(cluster, { region }));
  });

  const delivered = async () => (await store.eventsAfter(undefined, 10)).map(({ kind, uid }) => ({ kind, uid }));
  const create = (by: AccountStore, account: SealedAccountRecord) =>
    by.createAccount(account, { replacesUid: undefined, events: [eventOf('verified', account)] });

  /** Creates a store that crashes just before or after its first LWT. */
  function crashingStore({ decides }: { decides: boolean }) {
    const death = Promise.withResolvers<void>();
    const client: typeof cluster.client = {
      ...cluster.client,
      executeSerial: async (...args) => {
        if (decides) await cluster.client.executeSerial(...args);
        death.resolve();
        return new Promise<never>(() => undefined);
      },
    };
    return { dying: storeOver(cluster, { client, region }).store, death: death.promise };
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
        by.setPassword(account, { seenGeneration: CREATED_AT, password: passwordOf(1, CREATED_AT + 1), events }),
    },
    {
      kind: 'delete',
      take: (by, account, events) => by.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events }),
    },
  ];

  describe.each(CHANGES)('$kind', ({ kind, take }) => {
    test.each([true, false])(
      'is delivered after a crash only if the LWT was applied (applied: %s)',
      async (decides) => {
        const account = accountOf(1);
        await store.createAccount(account, { replacesUid: undefined, events: [] });
        const { dying, death } = crashingStore({ decides });
        const event = { ...eventOf(kind, account), details: { generation: CREATED_AT + 1 } };
        await Promise.race([take(dying, account, [event]), death]);
        const expected = decides ? [{ kind, uid: account.uid }] : [];
        expect(await delivered()).toEqual(expected);
        expect(await delivered()).toEqual(expected);
      },
    );
  });

  test('delivers the event of an applied create after a crash', async () => {
    const account = accountOf(1, { verified: true });
    const { dying, death } = crashingStore({ decides: true });
    await Promise.race([create(dying, account), death]);
    expect(await delivered()).toEqual([{ kind: 'verified', uid: account.uid }]);
  });

  test('does not apply a change whose event cannot be written', async () => {
    const account = accountOf(1);
    const client = faultyClient(cluster.client, { writeEvent: ['refused'] });
    await expect(create(storeOver(cluster, { client, region }).store, account)).rejects.toThrow(StoreUnavailable);
    expect(await store.accountByEmail(account.normalizedEmail, REQUESTER)).toBeUndefined();
    expect(await delivered()).toEqual([]);
  });

  test('emits no event for a failed change', async () => {
    const account = accountOf(1);
    const client = faultyClient(cluster.client, { createAccount: ['refused'] });
    await expect(create(storeOver(cluster, { client, region }).store, account)).rejects.toThrow(StoreUnavailable);
    expect(await delivered()).toEqual([]);
    expect(await create(store, account)).toBe('created');
    expect(await create(store, account)).toBe('email-taken');
    expect(await delivered()).toEqual([{ kind: 'verified', uid: account.uid }]);
  });

  test('hides an event for 15 seconds', async () => {
    let ms = CREATED_AT;
    const read: typeof cluster.client.read = async (...args) =>
      args[0].includes('system.local') ? [{ ms }] : cluster.client.read(...args);
    const { store: timed } = storeOver(cluster, { client: { ...cluster.client, read }, region });
    await create(timed, accountOf(1));
    ms += 14_999;
    expect(await timed.eventsAfter(undefined, 10)).toEqual([]);
    ms += 1;
    expect(await timed.eventsAfter(undefined, 10)).toHaveLength(1);
  });
});
