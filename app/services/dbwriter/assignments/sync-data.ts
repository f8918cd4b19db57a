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

export function createSyncData({ reader, storage, accountsHost }: SyncDataOptions): SyncData {
  const findStorageUsers = async (uid: string): Promise<readonly StorageUser[]> => {
    const firefoxUser = `${uid}@${accountsHost}`;
    const emails = [firefoxUser, thunderbirdUser(firefoxUser)];
    const lookups = await Promise.all(emails.map((email) => reader.findUser({ service: SYNC_SERVICE, email })));
    return lookups.flatMap(({ user }) => (user?.hasNode === true ? [{ uid: user.uid, node: user.node }] : []));
  };
  const callStorage = async <Value>(
    uid: string,
    call: (client: StorageClient, users: readonly StorageUser[]) => Promise<Value>,
  ): Promise<Value> => {
    const users = await findStorageUsers(uid);
    try {
      return await call(await storage(), users);
    } catch (cause) {
      throw new StoreUnavailable('the storage service did not respond', { cause });
    }
  };
  return {
    measure: (uid) => callStorage(uid, (client, users) => client.usage(users)),
    delete: (uid) => callStorage(uid, (client, users) => client.deleteData(users)),
    revokeTokens: (uid, generation) =>
      callStorage(uid, async (client, users) => {
        // One call each, because the service rejects a whole call that names a user of another node.
        for (const user of users) await client.revokeTokens([user], generation);
      }),
  };
}
