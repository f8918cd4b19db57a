/** Tests that revoked sessions do not crowd live ones out of an account's session list. */

import { beforeEach, expect, test } from '@jest/globals';
import { SESSIONS_MAX } from '../../../../app/storage/account-limits.ts';
import { markSessionDead } from '../../../../app/storage/cassandra/session-operations.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { SessionRecord } from '../../../../app/storage/records.ts';
import { accountOf, CREATED_AT, deviceOf, sessionOf } from '../records.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';
import { storeOver } from './test-store.ts';

const account = accountOf(1);
const revocation = { deadAt: CREATED_AT + 1000 };

let client: ReturnType<typeof simulatedCassandra>;
let store: AccountStore;
beforeEach(async () => {
  client = simulatedCassandra();
  ({ store } = storeOver({ client }));
  await store.createAccount(account, { replacesUid: undefined, events: [] });
});

const signIn = async (number: number): Promise<SessionRecord> => {
  const session = sessionOf(number, account, { createdAt: CREATED_AT + number });
  await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  return session;
};

test("removes a destroyed device's session from the list", async () => {
  const living = await signIn(1);
  const dying = await signIn(2);
  const device = deviceOf(1, dying);
  await store.registerDevice(device);
  expect(await store.killDevice(device, revocation)).toBe('destroyed');
  const rows = await client.read(STATEMENTS.readAccountSessions, [account.uid]);
  expect(rows.map((row) => row['stored_id'])).toEqual([living.storedId]);
});

test('lists a live session behind more than SESSIONS_MAX revoked ones', async () => {
  const living = await signIn(0);
  for (let number = 1; number <= SESSIONS_MAX + 1; number += 1)
    await markSessionDead(client, (await signIn(number)).storedId, revocation.deadAt);
  expect(await store.sessionsOf(account)).toEqual([living]);
});
