/** The client that dbwriters use to call the storage service. */

import * as z from 'zod';
import { NeighbourUnavailable, type ServiceCaller } from '../../platform/service-call/caller.ts';
import { userKeyed } from '../../platform/user-keyed.ts';

/** Paths of the internal API. */
export const STORAGE_CALLS = {
  usage: '/v1/usage',
  deletion: '/v1/deletion',
  revocation: '/v1/revocation',
  tokenRevocation: '/v1/token-revocation',
} as const;

/** An account has one storage user per application that stores separate data. */
const USERS_MAX = 16;
const storageUser = z.strictObject({ uid: z.int().positive(), node: z.string() });
export const callInput = z.strictObject({
  users: z.array(storageUser).max(USERS_MAX),
  before: z.int().positive().optional(),
});
/** The status code returned if any of the users belongs to another node. */
export const WRONG_NODE_STATUS = 409;
/** Stored bytes per collection. */
const usageResponse = z.object({ collections: userKeyed(z.string(), z.int().nonnegative()) });

/** A user's uid and assigned storage node. */
export type StorageUser = z.infer<typeof storageUser>;

/** Every method throws NeighbourUnavailable if the service does not respond. */
export interface StorageClient {
  /** Returns the users' total bytes per collection, or undefined if any user belongs to another node. */
  usage(users: readonly StorageUser[]): Promise<Readonly<Record<string, number>> | undefined>;
  /**
   * Deletes all of the users' data. They can upload again immediately.
   * @returns false, without deleting anything, if any user belongs to another node
   */
  deleteData(users: readonly StorageUser[]): Promise<boolean>;
  /**
   * Blocks further uploads with these users' tokens.
   * @returns false, without changing anything, if any user belongs to another node
   */
  revoke(users: readonly StorageUser[]): Promise<boolean>;
  /**
   * Rejects all requests with tokens whose credential is older than `before`, the account's new generation.
   * @returns false, without changing anything, if any user belongs to another node
   */
  revokeTokens(users: readonly StorageUser[], before: number): Promise<boolean>;
}

export function createStorageClient(caller: ServiceCaller): StorageClient {
  const call = async (path: string, users: readonly StorageUser[], before?: number) => {
    // A late duplicate of a deletion could remove what the user has uploaded since.
    const idempotent = path !== STORAGE_CALLS.deletion;
    const { statusCode, body } = await caller.call(path, { users, before }, { idempotent });
    if (statusCode === WRONG_NODE_STATUS) return undefined;
    if (statusCode !== 200) throw new NeighbourUnavailable(`the storage service rejected ${path} with ${statusCode}`);
    return usageResponse.parse(body).collections;
  };
  return {
    usage: (users) => call(STORAGE_CALLS.usage, users),
    deleteData: async (users) => (await call(STORAGE_CALLS.deletion, users)) !== undefined,
    revoke: async (users) => (await call(STORAGE_CALLS.revocation, users)) !== undefined,
    revokeTokens: async (users, before) => (await call(STORAGE_CALLS.tokenRevocation, users, before)) !== undefined,
  };
}
