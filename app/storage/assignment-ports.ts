/**
 * Storage interfaces for Sync storage nodes and the assignment of users to them. Token servers use the reader;
 * dbwriters (the only service that writes) use the full store.
 */

import type { KnownUser, UserClaims } from '../domain/assignments/decide-user.ts';
import type { Requester } from './ports.ts';

export interface ServiceUser {
  /** For example `sync-1.5`. */
  readonly service: string;
  /**
   * The user's identifier, in the form of an email address, as certified by the identity provider. For our own
   * accounts, this is `UID@HOST` with the host of the accounts service.
   */
  readonly email: string;
}

/** A user's storage node and uid on that node. */
export interface Assignment extends KnownUser {
  /** The user's numeric id on the node. It is never reused, even after the store is restored from a backup. */
  readonly uid: number;
  /** The node's URL; only valid if `hasNode`. */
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
   * Reads only the local region, so the result may be stale. That is enough to admit a user, and for rejections that
   * `decideUser` treats as final. A token server on Cassandra also tries to confirm a user whose node is marked down.
   */
  findUser(user: ServiceUser): Promise<UserLookupResult>;
  ping(): Promise<void>;
  close(): Promise<void>;
}

export interface NodeRecord {
  /** The node's URL, for example `https://node1.example.org`. */
  readonly node: string;
  /** Number of users that may be assigned to the node. */
  readonly capacity: number;
  /** Users assigned to the node. Users who have left do not count, even while the node still has their data. */
  readonly load: number;
  /** A closed node accepts no new users. */
  readonly closed: boolean;
  /** The node is unreachable: it accepts no new users, and purges skip it. */
  readonly down: boolean;
  /** Users who were assigned to the node up to this time are reassigned. Epoch ms; 0 if the node was never revoked. */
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
 * Operations are atomic unless noted. If callers race with the same version of a user (`seen`), at most one succeeds.
 * The others get `moved`, which means a version conflict.
 */
export interface AssignmentStore extends AssignmentReader {
  /** Reads the user with global consistency. */
  confirmedUser(user: ServiceUser, requester: Requester): Promise<UserLookupResult>;
  /** Increases `generation` and `keysChangedAt`, if the user has not changed since `seen`. */
  raiseUser(user: ServiceUser, options: { seen: Assignment; claims: UserClaims }): Promise<'raised' | 'moved'>;
  /**
   * Gives the user a new uid, if the user has not changed since `seen`. The node is `node` if given, else the user's
   * current node, else one of the two least utilized. Users of a revoked node keep their slot on it until they are
   * reassigned. The uid is at least `minUid`, and so are later ones, except those that another dbwriter has already
   * reserved.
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
  /** Permanently revokes a user's credentials for all services. */
  retireUser(email: string): Promise<'retired' | 'unknown-user'>;
  /** Revokes a user's credentials that are older than `generation`, for all services. */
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

  /** Lists the data of users who left a node before `leftBefore`, oldest first. */
  leftData(
    service: string,
    options: { leftBefore: number; after?: string | undefined; rowsMax: number },
  ): Promise<readonly LeftData[]>;
  /** Removes the entries of purged data. */
  forgetData(service: string, data: Pick<LeftData, 'uid' | 'cursor'>): Promise<void>;
  /**
   * Recomputes the load of all nodes, which a dbwriter crash can leave too high. If `node` is given, its load also
   * counts former users whose data is not yet purged, because operators need to know that before they remove the node.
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
   */
  moveNodeUsers(service: string, nodes: { from: string; to: string }): Promise<'moved' | 'unknown-node'>;
}
