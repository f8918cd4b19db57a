/**
 * Assigns users to Sync storage nodes in a SQL store. `seen` is the assignment that the caller read, and the outcome
 * `moved` means that it has changed since.
 */

import { sql, type Transaction } from 'kysely';
import { RETIRED_GENERATION, type UserClaims } from '../../../domain/assignments/decide-user.ts';
import { leastUid } from '../../../domain/assignments/least-uid.ts';
import type { Assignment, AssignmentStore, ServiceUser } from '../../assignment-ports.ts';
import type { CredentialOperations } from '../../revoke-credentials.ts';
import type { SqlStoreContext } from '../dialect/dialect.ts';
import type { Tables } from '../schema.ts';
import { createTransactionRunner } from '../unavailable.ts';
import { createMoveOperations } from './move-operations.ts';
import { type ChosenNode, chooseNode, findNode, leaveNodes, takeSlot } from './node-choice.ts';
import { createAssignmentReader, findUserIn } from './reader.ts';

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
  const inTransaction = createTransactionRunner(connection.database);
  return {
    ...createMoveOperations(context),
    // A SQL store has one region, so every read is authoritative.
    confirmedUser: createAssignmentReader(connection).findUser,

    raiseUser: (user, { seen, claims }) =>
      inTransaction(async (transaction) => {
        const { user: found } = await findUserIn(transaction, user);
        if (found?.version !== seen?.version) return 'moved';
        await transaction
          .updateTable('users')
          .set({ generation: claims.generation, keys_changed_at: claims.keysChangedAt || null })
          .where('uid', '=', seen.uid)
          .execute();
        return 'raised';
      }),

    assignUser: (user, { seen, claims, node }) =>
      inTransaction(async (transaction) => {
        const { user: found } = await findUserIn(transaction, user);
        if (found?.version !== seen?.version) return { outcome: 'moved' };
        const held = await heldNodes(transaction, user);
        const place = await nodeFor(transaction, user, { seen, node, held });
        if (place === undefined) return { outcome: node === undefined ? 'no-capacity' : 'unknown-node' };
        await insertUser(transaction, { user, claims, place, held, now: now() });
        const { user: assigned } = await findUserIn(transaction, user);
        return assigned === undefined ? { outcome: 'moved' } : { outcome: 'assigned', user: assigned };
      }),

    retireUser: (email) => inTransaction((transaction) => credentialOperationsIn(transaction, now()).retireUser(email)),
    endOlderCredentials: (email, options) =>
      inTransaction((transaction) => credentialOperationsIn(transaction, now()).endOlderCredentials(email, options)),

    unassignUser: (user) =>
      inTransaction(async (transaction) => {
        const { user: found } = await findUserIn(transaction, user);
        if (found === undefined || found.generation === RETIRED_GENERATION) return 'unknown-user';
        await leaveNodes(transaction, { uids: [found.uid], leftAt: now() });
        return 'unassigned';
      }),
  };
}

/** Returns the revocation operations, bound to a transaction. @param now epoch ms. */
export function credentialOperationsIn(transaction: Transaction<Tables>, now: number): CredentialOperations {
  return {
    retireUser: async (email) => {
      const uids = await newestRows(transaction, email);
      await transaction.updateTable('users').set({ generation: RETIRED_GENERATION }).where('uid', 'in', uids).execute();
      await leaveNodes(transaction, { uids, leftAt: now });
      return uids.length > 0 ? 'retired' : 'unknown-user';
    },
    // Store `generation - 1`: the first credential with the new generation must still count as newer, because it may
    // carry a new client state.
    endOlderCredentials: async (email, { generation }) => {
      await transaction
        .updateTable('users')
        .set({ generation: generation - 1 })
        .where('uid', 'in', await newestRows(transaction, email))
        .where('generation', '<', generation - 1)
        .execute();
    },
  };
}

/**
 * Returns the uid of the user's newest row for each service. The next credential is compared with that row, even if the
 * user is unassigned.
 */
async function newestRows(transaction: Transaction<Tables>, email: string): Promise<readonly number[]> {
  const rows = await transaction
    .selectFrom('users')
    .select(({ fn }) => fn.max('uid').as('uid'))
    .where('email', '=', email)
    .groupBy('service')
    .execute();
  return rows.map(({ uid }) => uid);
}

/** A user's assignments that are not yet replaced: one, or none for a new user. */
type Held = readonly { readonly uid: number; readonly nodeid: number }[];

function heldNodes(transaction: Transaction<Tables>, { service, email }: ServiceUser): Promise<Held> {
  return transaction
    .selectFrom('services as s')
    .innerJoin('users as u', 'u.service', 's.id')
    .select(['u.uid', 'u.nodeid'])
    .where('s.service', '=', service)
    .where('u.email', '=', email)
    .where('u.replaced_at', 'is', null)
    .execute();
}

/** Chooses a node: the requested one, else the user's current one, else the one with the most free capacity. */
function nodeFor(
  transaction: Transaction<Tables>,
  { service }: ServiceUser,
  { seen, node, held }: { seen: Assignment | undefined; node: string | undefined; held: Held },
): Promise<ChosenNode | undefined> {
  const wanted = node ?? (seen?.hasNode === true ? seen.node : undefined);
  if (wanted !== undefined) return findNode(transaction, service, wanted);
  return chooseNode(
    transaction,
    service,
    held.map(({ nodeid }) => nodeid),
  );
}

interface NewRow {
  readonly user: ServiceUser;
  readonly claims: UserClaims;
  readonly place: ChosenNode;
  readonly held: Held;
  readonly now: number;
}

async function insertUser(transaction: Transaction<Tables>, { user, claims, place, held, now }: NewRow): Promise<void> {
  const { last } = await transaction
    .selectFrom('users')
    .select(({ fn }) => fn.max('created_at').as('last'))
    .where('email', '=', user.email)
    .where('service', '=', place.service)
    .executeTakeFirstOrThrow();
  // Must be later than the user's previous row and the node's last revocation, even if the clock went back.
  const createdAt = Math.max(now, Number(last ?? 0) + 1, place.revokedBefore + 1);
  await leaveNodes(transaction, { uids: held.map(({ uid }) => uid), leftAt: createdAt });
  await takeSlot(transaction, place.id);
  await transaction
    .insertInto('users')
    .values({
      // The time-based minimum prevents uids from being reused after a restore from backup.
      uid: sql`max(${leastUid(now)}, 1 + coalesce((select seq from sqlite_sequence where name = 'users'), 0))`,
      service: place.service,
      email: user.email,
      generation: claims.generation,
      client_state: claims.clientState,
      created_at: createdAt,
      replaced_at: null,
      nodeid: place.id,
      keys_changed_at: claims.keysChangedAt || null,
    })
    .execute();
}
