/**
 * Assigns users to storage nodes in a SQL store. `seen` is the assignment that the caller read, and the outcome
 * `moved` means that it has changed since.
 */

import { sql, type Transaction } from 'kysely';
import { RETIRED_GENERATION, type UserClaims } from '../../../domain/assignments/decide-user.ts';
import { minNewUid } from '../../../domain/assignments/least-uid.ts';
import type { Assignment, AssignmentStore, ServiceUser } from '../../assignment-ports.ts';
import type { CredentialOperations } from '../../revoke-credentials.ts';
import type { SqlConnection, SqlStoreContext } from '../dialect/dialect.ts';
import { lazily } from '../reader.ts';
import type { Tables } from '../schema.ts';
import { createTransactionRunner } from '../unavailable.ts';
import { NO_NODE } from './left-data-operations.ts';
import { createMoveOperations } from './move-operations.ts';
import { type ChosenNode, chooseNode, findNode, releaseAssignments, takeSlot } from './node-choice.ts';
import { createAssignmentReader, findUserUnbatched, ROWS_MAX } from './reader.ts';

type UserOperations = Pick<
  AssignmentStore,
  | 'confirmedUser'
  | 'raiseUser'
  | 'assignUser'
  | 'retireUser'
  | 'endOlderCredentials'
  | 'unassignUser'
  | 'usersOf'
  | 'renameUsers'
  | 'moveNodeUsers'
>;

export function createUserOperations(context: SqlStoreContext): UserOperations {
  const { connection, now } = context;
  const { inTransaction, withLock } = createTransactionRunner(connection);
  return {
    ...createMoveOperations(context),
    // Dbwriters read from the only writable server, so every read is authoritative.
    confirmedUser: createAssignmentReader(connection).findUser,

    raiseUser: (user, { seen, claims }) =>
      withLock(['assignments'], async (transaction) => {
        const { user: current } = await findUserUnbatched(transaction, user);
        if (current?.version !== seen?.version) return 'moved';
        await transaction
          .updateTable('users')
          .set({ generation: claims.generation, keys_changed_at: claims.keysChangedAt || null })
          .where('uid', '=', seen.uid)
          .execute();
        return 'raised';
      }),

    assignUser: (user, { seen, claims, node, minUid = 1 }) =>
      withLock(['assignments'], async (transaction) => {
        const { user: current } = await findUserUnbatched(transaction, user);
        if (current?.version !== seen?.version) return { outcome: 'moved' };
        const activeAssignments = await readActiveAssignments(transaction, user);
        const storageNode = await selectNode(transaction, user, { seen, node, activeAssignments });
        if (storageNode === undefined) return { outcome: node === undefined ? 'no-capacity' : 'unknown-node' };
        // The time-based minimum prevents uids from being reused after a restore from backup.
        const uid = await connection.nextUid(transaction, Math.max(minUid, minNewUid(now())));
        await insertUser(transaction, { uid, user, claims, storageNode, activeAssignments, now: now() });
        const { user: assigned } = await findUserUnbatched(transaction, user);
        return assigned === undefined ? { outcome: 'moved' } : { outcome: 'assigned', user: assigned };
      }),

    retireUser: (email) =>
      inTransaction((transaction) => credentialOperationsIn(connection, transaction, now()).retireUser(email)),
    endOlderCredentials: (email, options) =>
      inTransaction((transaction) =>
        credentialOperationsIn(connection, transaction, now()).endOlderCredentials(email, options),
      ),

    unassignUser: (user) =>
      withLock(['assignments'], async (transaction) => {
        const { user: current } = await findUserUnbatched(transaction, user);
        if (current === undefined || current.generation === RETIRED_GENERATION) return 'unknown-user';
        await releaseAssignments(transaction, { uids: [current.uid], leftAt: now() });
        return 'unassigned';
      }),
  };
}

/** Returns the revocation operations, bound to a transaction. @param now epoch ms. */
export function credentialOperationsIn(
  connection: SqlConnection,
  transaction: Transaction<Tables>,
  now: number,
): CredentialOperations {
  const lock = lazily(() => connection.lock(transaction, ['assignments']));
  return {
    retireUser: async (email) => {
      await lock();
      const uids = await findNewestUids(transaction, email);
      if (uids.length === 0) return 'unknown-user';
      // The sweep may have passed an unassigned user's uid while the account existed, so queue it again.
      await transaction
        .updateTable('users')
        .set({ replaced_at: now })
        .where('uid', 'in', uids)
        .where('replaced_at', '<', now)
        .where('generation', '<', RETIRED_GENERATION)
        .execute();
      await transaction.updateTable('users').set({ generation: RETIRED_GENERATION }).where('uid', 'in', uids).execute();
      await releaseAssignments(transaction, { uids, leftAt: now });
      return 'retired';
    },
    // The generation is the password's version. A new password may come with a new client state (the hash of the Sync
    // key), which is accepted only with a generation above the stored one. Store `generation - 1`, so that the first
    // credential for the new password qualifies.
    endOlderCredentials: async (email, { generation }) => {
      await lock();
      const uids = await findNewestUids(transaction, email);
      if (uids.length === 0) return;
      await transaction
        .updateTable('users')
        .set({ generation: generation - 1 })
        .where('uid', 'in', uids)
        .where('generation', '<', generation - 1)
        .execute();
    },
  };
}

/**
 * Returns the uid of the user's newest row for each service. The next credential is compared with that row, even if the
 * user is unassigned.
 */
async function findNewestUids(transaction: Transaction<Tables>, email: string): Promise<readonly number[]> {
  const rows = await transaction
    .selectFrom('users')
    .select(['service', 'uid'])
    .where('email', '=', email)
    // The newest uid need not be the highest if the user was moved here from Cassandra, which reserves uids in blocks.
    .orderBy('service')
    .orderBy('created_at')
    .orderBy('uid')
    .execute();
  return [...new Map(rows.map(({ service, uid }) => [service, uid])).values()];
}

/** A user's assignments that are not yet replaced: one, or none for a new user. */
type ActiveAssignments = readonly { readonly uid: number; readonly nodeid: number }[];

function readActiveAssignments(
  transaction: Transaction<Tables>,
  { service, email }: ServiceUser,
): Promise<ActiveAssignments> {
  return transaction
    .selectFrom('services as s')
    .innerJoin('users as u', 'u.service', 's.id')
    .select(['u.uid', 'u.nodeid'])
    .where('s.service', '=', service)
    .where('u.email', '=', email)
    .where('u.replaced_at', 'is', null)
    .execute();
}

/** Chooses a node: the requested one, else the user's current one, else one of the least utilized. */
function selectNode(
  transaction: Transaction<Tables>,
  { service }: ServiceUser,
  {
    seen,
    node,
    activeAssignments,
  }: { seen: Assignment | undefined; node: string | undefined; activeAssignments: ActiveAssignments },
): Promise<ChosenNode | undefined> {
  const preferredUrl = node ?? (seen?.hasNode === true ? seen.node : undefined);
  if (preferredUrl !== undefined) return findNode(transaction, service, preferredUrl);
  return chooseNode(
    transaction,
    service,
    activeAssignments.map(({ nodeid }) => nodeid),
  );
}

interface NewRow {
  readonly uid: number;
  readonly user: ServiceUser;
  readonly claims: UserClaims;
  readonly storageNode: ChosenNode;
  readonly activeAssignments: ActiveAssignments;
  readonly now: number;
}

async function insertUser(
  transaction: Transaction<Tables>,
  { uid, user, claims, storageNode, activeAssignments, now }: NewRow,
): Promise<void> {
  const { last: lastCreatedAt } = await transaction
    .selectFrom('users')
    .select(({ fn }) => fn.max('created_at').as('last'))
    .where('email', '=', user.email)
    .where('service', '=', storageNode.service)
    .executeTakeFirstOrThrow();
  // Must be later than the user's previous row and the node's last revocation, even if the clock went back.
  const createdAt = Math.max(now, Number(lastCreatedAt ?? 0) + 1, storageNode.revokedBefore + 1);
  await releaseAssignments(transaction, { uids: activeAssignments.map((active) => active.uid), leftAt: createdAt });
  if (lastCreatedAt !== null) await deleteOldRows(transaction, user.email, storageNode.service);
  await takeSlot(transaction, storageNode.id);
  await transaction
    .insertInto('users')
    .values({
      uid,
      service: storageNode.service,
      email: user.email,
      generation: claims.generation,
      client_state: claims.clientState,
      created_at: createdAt,
      replaced_at: null,
      nodeid: storageNode.id,
      keys_changed_at: claims.keysChangedAt || null,
    })
    .execute();
}

/** Deletes a page of the user's purged rows that are too old for the reader to see. */
async function deleteOldRows(transaction: Transaction<Tables>, email: string, serviceId: number): Promise<void> {
  const rows = await transaction
    .selectFrom('users')
    .select('uid')
    .where('email', '=', email)
    .where('service', '=', serviceId)
    .where('nodeid', '=', NO_NODE)
    .orderBy('created_at', 'desc')
    .orderBy('uid', 'desc')
    .limit(sql.lit(ROWS_MAX))
    .offset(sql.lit(ROWS_MAX))
    .execute();
  const uids = rows.map(({ uid }) => uid);
  if (uids.length > 0) await transaction.deleteFrom('users').where('uid', 'in', uids).execute();
}
