/** Opens an empty store of each kind, with helpers that add accounts and Sync users. */

import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import type { Store } from '../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../app/storage/records.ts';
import { backingOver, memoryCluster, storeOver } from '../app/storage/cassandra/test-store.ts';
import { accountOf, CREATED_AT, passwordOf } from '../app/storage/records.ts';
import { openTemporary } from '../app/storage/sql/temporary.ts';
import { openEmbeddedBacking, type StoreBacking } from './store-fixture.ts';

export interface OpenedStore {
  readonly store: Store;
  close(): Promise<void>;
}

export const EMPTY_STORES: readonly [string, () => Promise<OpenedStore>][] = [
  ['SQLite', openTemporary],
  ['the model of Cassandra', async () => storeOver(memoryCluster())],
];

/** For the accounts service, which also needs a reader. */
export const STORES: readonly { name: string; open: () => Promise<StoreBacking> }[] = [
  { name: 'SQLite', open: openEmbeddedBacking },
  { name: 'simulated Cassandra', open: async () => backingOver(memoryCluster()) },
];

export async function addAccount(store: Store, number: number): Promise<SealedAccountRecord> {
  const account = accountOf(number, { verified: true });
  await store.createAccount(account, { replacesUid: undefined, events: [] });
  return account;
}

/** Sets a password without an event, as if the event were not yet delivered. A reset also creates new keys. */
export async function setPassword(
  store: Store,
  account: SealedAccountRecord,
  { generation, isReset = false }: { readonly generation: number; readonly isReset?: boolean },
): Promise<void> {
  const password = { ...passwordOf(1, generation), keysChangedAt: isReset ? generation : account.keysChangedAt };
  await store.setPassword(account, { seenGeneration: account.generation, password, events: [] });
}

/** Deletes an account without an event. */
export async function deleteAccount(store: Store, account: SealedAccountRecord): Promise<void> {
  await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events: [] });
}

export async function findUser(store: Store, email: string) {
  return (await store.findUser({ service: SYNC_SERVICE, email })).user;
}

/** Gives a user a new uid on a node. @param keysAt when the keys were made @returns the uid */
export async function assignUser(
  store: Store,
  email: string,
  { node, keysAt = CREATED_AT }: { readonly node: string; readonly keysAt?: number },
): Promise<number> {
  const clientState = (keysAt % 256).toString(16).padStart(2, '0');
  const claims = { generation: BigInt(keysAt), keysChangedAt: BigInt(keysAt), clientState };
  const seen = await findUser(store, email);
  const assigned = await store.assignUser({ service: SYNC_SERVICE, email }, { seen, claims, node });
  if (assigned.outcome !== 'assigned') throw new Error(`${email} got ${assigned.outcome}`);
  return assigned.user.uid;
}
