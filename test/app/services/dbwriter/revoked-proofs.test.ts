/** Proofs from before a new password, or of a deleted account, get no storage token, even if no event has been delivered. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { RETIRED_GENERATION } from '../../../../app/domain/assignments/decide-user.ts';
import { type AccountLookup, createAccountLookup } from '../../../../app/services/dbwriter/assignments/accounts.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import type { Store } from '../../../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { forWholeAccount } from '../../../../app/storage/revoke-credentials.ts';
import {
  addAccount,
  deleteAccount,
  EMPTY_STORES,
  findUser,
  type OpenedStore,
  setPassword,
} from '../../../support/stores.ts';
import { CREATED_AT } from '../../storage/records.ts';

const service = 'sync-1.5';
const HOST = 'accounts.example';
const REFUSED = { outcome: 'refused', refusal: 'old-generation' };

describe.each(EMPTY_STORES)('%s', (_name, open) => {
  let opened: OpenedStore;
  let store: Store;
  let ana: SealedAccountRecord;
  let accountOf: AccountLookup;
  beforeEach(async () => {
    opened = await open();
    ({ store } = opened);
    await store.addNode(service, { node: 'https://node.example', capacity: 10 });
    ana = await addAccount(store, 1);
    accountOf = createAccountLookup(store, HOST);
  });
  afterEach(() => opened.close());

  const settle = (email: string, { generation = CREATED_AT, clientState = 'aa' } = {}) =>
    createAssignmentCommands(store, { lookUpAccount: accountOf }).settleUser({
      service,
      email,
      clientState,
      newUsers: true,
      generation: String(generation),
      keysChangedAt: String(CREATED_AT),
    });
  const changePassword = () => setPassword(store, ana, { generation: CREATED_AT + 5 });

  test.each(['', ':thunderbird'])('an old proof of user "%s" stores nothing, and the owner gets in', async (suffix) => {
    const email = `${ana.uid}${suffix}@${HOST}`;
    await changePassword();
    expect(await settle(email, { clientState: 'ee' })).toEqual(REFUSED);
    expect([await findUser(store, email), (await store.nodesOf(service))[0]?.load]).toEqual([undefined, 0]);
    expect(await settle(email, { generation: CREATED_AT + 5 })).toMatchObject({
      outcome: 'settled',
      clientState: 'aa',
    });
  });

  test('a proof of a deleted account stores nothing, even without a generation', async () => {
    const email = `${ana.uid}@${HOST}`;
    await deleteAccount(store, ana);
    expect([await settle(email), await settle(email, { generation: 0 })]).toEqual([REFUSED, REFUSED]);
    expect(await findUser(store, email)).toBeUndefined();
  });

  test.each([
    ['', ':thunderbird'],
    [':thunderbird', ''],
  ])('an account that was retired as user "%s" does not return as user "%s"', async (first, second) => {
    const retired = `${ana.uid}${first}@${HOST}`;
    const returning = `${ana.uid}${second}@${HOST}`;
    await settle(retired);
    expect(await forWholeAccount(store).retireUser(returning)).toBe('retired');
    expect(await settle(returning)).toEqual(REFUSED);
    expect(await findUser(store, returning)).toMatchObject({ generation: RETIRED_GENERATION });
  });

  test("another issuer's user needs no account", async () =>
    expect(await settle(`${'0'.repeat(32)}@other.example`)).toMatchObject({ outcome: 'settled' }));

  test.each<[string, () => Promise<void>, bigint]>([
    ['password change', changePassword, BigInt(CREATED_AT + 4)],
    ['deletion', () => deleteAccount(store, ana), RETIRED_GENERATION],
  ])("a %s between the check and the user's first record is not missed", async (_what, change, generation) => {
    const email = `${ana.uid}@${HOST}`;
    const real = accountOf;
    const changes = [change];
    accountOf = async (asked) => {
      const state = await real(asked);
      await changes.pop()?.();
      return state;
    };
    expect(await settle(email)).toEqual(REFUSED);
    expect((await findUser(store, email))?.generation).toBe(generation);
  });
});
