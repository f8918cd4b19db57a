/** Measures and deletes an account's data on the built-in Sync storage service, and revokes its tokens there. */

import { thunderbirdUser } from '../../../domain/assignments/account-users.ts';
import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import type { AssignmentReader } from '../../../storage/assignment-ports.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { StorageClient, StorageUser } from '../../syncstorage/client.ts';

/** Each method throws StoreUnavailable. */
export interface SyncData {
  /** Returns bytes per collection, or undefined if any of the data is on an external storage node. */
  measure(uid: string): Promise<Readonly<Record<string, number>> | undefined>;
  /**
   * Deletes all of the account's data.
   * @returns false if any data is on an external storage node. Nothing is deleted in that case.
   */
  delete(uid: string): Promise<boolean>;
  /** Revokes the storage tokens of earlier generations. External storage nodes are skipped. */
  revokeTokens(uid: string, generation: number): Promise<void>;
}

interface SyncDataOptions {
  readonly reader: Pick<AssignmentReader, 'findUser'>;
  readonly storage: () => Promise<StorageClient>;
  /** The host in the `UID@HOST` address by which services identify an account. */
  readonly accountsHost: string;
}

interface AccountUsers {
  readonly current: StorageUser[];
  /** Users who await a new uid, for example after `nodes reset`. Their last uid still has data and valid tokens. */
  readonly unassigned: StorageUser[];
}

export function createSyncData({ reader, storage, accountsHost }: SyncDataOptions): SyncData {
  const findStorageUsers = async (uid: string): Promise<AccountUsers> => {
    const firefoxUser = `${uid}@${accountsHost}`;
    const emails = [firefoxUser, thunderbirdUser(firefoxUser)];
    const lookups = await Promise.all(emails.map((email) => reader.findUser({ service: SYNC_SERVICE, email })));
    const users: AccountUsers = { current: [], unassigned: [] };
    for (const { user } of lookups)
      if (user !== undefined) users[user.hasNode ? 'current' : 'unassigned'].push({ uid: user.uid, node: user.node });
    return users;
  };
  const callStorage = async <Value>(
    uid: string,
    call: (client: StorageClient, users: AccountUsers) => Promise<Value>,
  ): Promise<Value> => {
    const users = await findStorageUsers(uid);
    try {
      return await call(await storage(), users);
    } catch (cause) {
      throw new StoreUnavailable('the storage service did not respond', { cause });
    }
  };
  return {
    measure: (uid) => callStorage(uid, (client, { current }) => client.usage(current)),
    delete: (uid) =>
      callStorage(uid, async (client, { current, unassigned }) => {
        if (!(await client.deleteData(current))) return false;
        for (const user of unassigned) await client.deleteData([user]);
        return true;
      }),
    revokeTokens: (uid, generation) =>
      callStorage(uid, async (client, { current, unassigned }) => {
        // One call each, because the service rejects a whole call that names a user of another node.
        for (const user of [...current, ...unassigned]) await client.revokeTokens([user], generation);
      }),
  };
}
