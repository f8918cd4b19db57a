/**
 * Storage interfaces for storage nodes and the assignment of users to them. Token servers use the reader;
 * dbwriters (the only service that writes) use the full store.
 *
 * A user's claims (`UserClaims`) are the values by which an outdated credential is recognized: `generation` increases
 * with each new password, `keysChangedAt` with each new Sync key, and `clientState` is a hash of that key.
 */

import type { KnownUser, UserClaims } from '../domain/assignments/decide-user.ts';
import type { Requester } from './ports.ts';

export interface ServiceUser {
  /** For example `sync-1.5`. */
  readonly service: string;
  /**
   * The user's identifier, as certified by the identity provider. It has the form of an email address, but need not be
   * a mailbox: for our own accounts, it is `UID@HOST` with the host of the accounts service.
   */
  readonly email: string;
}

/** A user's storage node and uid on that node. `KnownUser` adds the stored claims and `hasNode`. */
export interface Assignment extends KnownUser {
  /** The user's numeric id on the node. It is never reused, even after the store is restored from a backup. */
  readonly uid: number;
  /** The node's URL. Ignore it if `hasNode` is false: the user was unassigned, or the node removed or revoked. */
  readonly node: string;
  /**
   * Version for optimistic locking. Every write changes it, and succeeds only if the caller read the current version.
   */
  readonly version: string;
}

export interface UserLookupResult {
  /** URL template that builds an endpoint from a node and a uid; undefined for an unknown service. */
  readonly pattern: string | undefined;
  readonly user: Assignment | undefined;
}

/** Every method may throw StoreUnavailable. */
export interface AssignmentReader {
  /**
   * Reads the user in the local region, so the result may be stale. That is enough to admit a user, or to reject an
   * outdated credential, which newer data cannot make valid.
   * If the user's node is marked down, the user may have been moved off it, so the token server's Cassandra reader
   * then tries a read across regions too.
   */
  findUser(user: ServiceUser): Promise<UserLookupResult>;
  /**
   * Whether the local region knows that a session or refresh token is revoked. A revocation is never undone, so true
   * needs no confirmation. An unknown session gives false.
   */
  isSignedOut(storedId: string): Promise<boolean>;
  ping(): Promise<void>;
  close(): Promise<void>;
}

export interface NodeRecord {
  /** The node's URL, for example `https://node1.example.org`. */
  readonly node: string;
  /** Number of users that may be assigned to the node. */
  readonly capacity: number;
  /** Number of users assigned to the node. Former users count only after `recountNodes` was called with `node`. */
  readonly load: number;
  /** A closed node accepts no new users. */
  readonly closed: boolean;
  /** The node is unreachable: it accepts no new users, and purges skip it. */
  readonly down: boolean;
  /**
   * Revoking a node, for example after a compromise, invalidates all assignments made to it up to this time (epoch ms,
   * or 0 for none). Those users get a new uid at their next sign-in, and the node stays in use.
   */
  readonly revokedAt: number;
}

/** Obsolete data that a user left on a storage node, waiting to be purged. */
export interface LeftData extends UserClaims {
  readonly email: string;
  readonly uid: number;
  /** Undefined once the node is removed. */
  readonly node: string | undefined;
  readonly isNodeDown: boolean;
  /** Pagination cursor; pass it as `after` to continue. */
  readonly cursor: string;
}

export interface UserRename {
  readonly from: string;
  readonly to: string;
}

/**
 * Operations are atomic unless noted. `seen` is the assignment that the caller read. If callers race with the same
 * `seen`, at most one succeeds.
 */
export interface AssignmentStore extends AssignmentReader {
  /** Like `findUser`, but with global consistency, so the result is not stale. */
  confirmedUser(user: ServiceUser, requester: Requester): Promise<UserLookupResult>;
  /**
   * Raises the user's stored `generation` and `keysChangedAt` to those in `claims`.
   * @returns `moved` for a version conflict: the user has changed since `seen`.
   */
  raiseUser(user: ServiceUser, options: { seen: Assignment; claims: UserClaims }): Promise<'raised' | 'moved'>;
  /**
   * Gives the user a new uid, on the first of these nodes that applies:
   * 1. `node`, if given.
   * 2. The user's current node, if the assignment is still valid.
   * 3. One of the two least utilized nodes. A revoked node qualifies for its own users even if it is full, because its
   *    load still includes them.
   * @param options `minUid` is a lower bound for this uid and for later ones. On Cassandra, other dbwriters first use
   * up the blocks of uids that they have already reserved.
   * @returns `moved` for a version conflict: the user has changed since `seen`.
   */
  assignUser(
    user: ServiceUser,
    options: { seen: Assignment | undefined; claims: UserClaims; node?: string | undefined; minUid?: number },
  ): Promise<
    | { readonly outcome: 'assigned'; readonly user: Assignment }
    | { readonly outcome: 'moved' }
    | { readonly outcome: 'no-capacity' }
    | { readonly outcome: 'unknown-node' }
  >;
  /** Blocks a user permanently: all present and future credentials are rejected, for all services. */
  retireUser(email: string): Promise<'retired' | 'unknown-user'>;
  /** Invalidates a user's credentials that are older than `generation`, for all services. */
  endOlderCredentials(email: string, options: { generation: number }): Promise<void>;
  /** Removes the user's node assignment. The next sign-in creates a new one. */
  unassignUser(user: ServiceUser): Promise<'unassigned' | 'unknown-user'>;

  nodesOf(service: string): Promise<readonly NodeRecord[]>;
  addNode(
    service: string,
    options: { node: string; capacity: number },
  ): Promise<'added' | 'known-node' | 'unknown-service'>;
  /** Updates only the given fields. */
  updateNode(
    service: string,
    options: { node: string } & Partial<Pick<NodeRecord, 'capacity' | 'closed' | 'down' | 'revokedAt'>>,
  ): Promise<'updated' | 'unknown-node'>;
  /** Removes the node. Its users are reassigned at their next sign-in. */
  removeNode(service: string, node: string): Promise<'removed' | 'unknown-node'>;
  /**
   * Unassigns up to `usersMax` users from a node. `next` is the cursor of the next page, or undefined after the last
   * page.
   */
  unassignNode(
    service: string,
    options: { node: string; after?: string | undefined; usersMax: number },
  ): Promise<{ readonly unassigned: number; readonly next: string | undefined }>;

  /** Lists the data to purge: that of users who left a node before `leftBefore`, oldest first. */
  leftData(
    service: string,
    options: { leftBefore: number; after?: string | undefined; rowsMax: number },
  ): Promise<readonly LeftData[]>;
  /** Removes an entry from the `leftData` list, once its data has been purged from the node. */
  forgetData(service: string, data: Pick<LeftData, 'uid' | 'cursor'>): Promise<void>;
  /**
   * Recomputes the load of all nodes, which a dbwriter crash can leave too high. With `node`, recomputes only that
   * node's load, and includes former users whose data is not yet purged: operators need that number before they remove
   * the node.
   */
  recountNodes(scope: { readonly service: string; readonly node?: string | undefined }): Promise<void>;

  /**
   * Lists the email addresses of all users without paging, so use it only on a single-host store. Users without data on
   * any node may be missing.
   */
  usersOf(service: string): Promise<readonly string[]>;
  /**
   * Changes users' addresses in the given order, keeping their uids and unpurged data. Skips unknown users. Atomic on
   * SQL. On Cassandra, an interruption leaves each user under one of the two addresses, and the call must not race with
   * other changes to these users.
   * @throws if a new address already belongs to another user.
   */
  renameUsers(service: string, renames: readonly UserRename[]): Promise<void>;
  /**
   * Records that the data of a node's current and former users has moved to another node, under the same uids. Users of
   * a revoked node still get new uids. Recount the loads afterwards. On Cassandra, repeat an interrupted call to
   * complete it.
   * @returns `moved` on success. It does not mean a version conflict here.
   */
  moveNodeUsers(service: string, nodes: { from: string; to: string }): Promise<'moved' | 'unknown-node'>;
}
