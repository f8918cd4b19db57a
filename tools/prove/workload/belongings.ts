/** What people of a cohort have beside account and session: a device, and a place on a storage node. */

import { SYNC_SERVICE as service } from '../../../app/assignments/services.ts';
import type { Store } from '../../../app/storage/open.ts';
import type { Member } from './cohort.ts';
import { withRetries } from './with-retries.ts';

const NODE = 'https://years.example';

/** @returns the member's number on the storage node. */
export async function giveBelongings(
  { account: { uid, generation }, session }: Member,
  store: Store,
): Promise<number | undefined> {
  const push = { pushCallback: null, pushPublicKey: null, pushAuthKey: null, availableCommands: null };
  const device = {
    ...push,
    uid,
    id: uid,
    sessionStoredId: session,
    name: 'laptop',
    type: 'desktop',
    createdAt: Date.now(),
  };
  await withRetries(() => store.registerDevice(device));
  const claims = { generation: BigInt(generation), keysChangedAt: BigInt(generation), clientState: 'aa' };
  await withRetries(() => store.addNode(service, { node: NODE, capacity: 1 }));
  await withRetries(() => store.assignUser({ service, email: uid }, { seen: undefined, claims, node: NODE }));
  return (await belongingsOf({ uid, normalizedEmail: '' }, store)).number;
}

export async function belongingsOf(account: Pick<Member['account'], 'uid' | 'normalizedEmail'>, store: Store) {
  const { user } = await withRetries(() => store.findUser({ service, email: account.uid }));
  return { number: user?.uid, devices: (await withRetries(() => store.devicesOf(account))).length };
}
