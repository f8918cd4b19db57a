/**
 * Creates and reads the device and the storage node assignment of a simulated user in the `years` fault-injection
 * scenario.
 */

import { SYNC_SERVICE as service } from '../../../app/domain/assignments/services.ts';
import type { Store } from '../../../app/storage/open.ts';
import type { CohortUser } from './cohort.ts';
import { retryStoreCall } from './retry-store-call.ts';

const STORAGE_NODE_URL = 'https://years.example';

/** @returns the user's uid on the storage node. */
export async function createUserResources(
  { account: { uid, generation }, session }: CohortUser,
  store: Store,
): Promise<number | undefined> {
  const pushFields = { pushCallback: null, pushPublicKey: null, pushAuthKey: null, availableCommands: null };
  const device = {
    ...pushFields,
    uid,
    id: uid,
    sessionStoredId: session,
    name: 'laptop',
    type: 'desktop',
    createdAt: Date.now(),
  };
  await retryStoreCall(() => store.registerDevice(device));
  const claims = { generation: BigInt(generation), keysChangedAt: BigInt(generation), clientState: 'aa' };
  await retryStoreCall(() => store.addNode(service, { node: STORAGE_NODE_URL, capacity: 1 }));
  await retryStoreCall(() =>
    store.assignUser({ service, email: uid }, { seen: undefined, claims, node: STORAGE_NODE_URL }),
  );
  return (await readUserResources({ uid, normalizedEmail: '' }, store)).storageUid;
}

export async function readUserResources(account: Pick<CohortUser['account'], 'uid' | 'normalizedEmail'>, store: Store) {
  const { user } = await retryStoreCall(() => store.findUser({ service, email: account.uid }));
  return { storageUid: user?.uid, devices: (await retryStoreCall(() => store.devicesOf(account))).length };
}
