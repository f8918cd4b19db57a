/** Reads a user's storage node assignment from a SQL store in one query. */

import { type CompiledQuery, sql, type Transaction } from 'kysely';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import type { AssignmentReader, ServiceUser, UserLookupResult } from '../../assignment-ports.ts';
import type { SqlConnection } from '../dialect/dialect.ts';
import type { Database, Tables } from '../schema.ts';
import { withStoreErrors } from '../unavailable.ts';

/**
 * Maximum rows read per user: the current row, and older rows whose client states (hashes of former encryption keys)
 * must be rejected.
 */
export const ROWS_MAX = 100;

/** Creates a reader on an open connection. Closing the reader closes the connection. */
export function createAssignmentReader(connection: SqlConnection): AssignmentReader {
  let prepared: ((parameters: readonly string[]) => Promise<readonly UserRow[]>) | undefined;
  const findUser = async ({ email, service }: ServiceUser) => {
    // Prepared lazily, because the reader may be created before the tables exist.
    prepared ??= connection.prepareAll(userQuery(connection.database, { email: '', service: '' }).compile());
    return toLookupResult(await prepared([email, service]));
  };
  return {
    findUser: (user) => withStoreErrors(() => findUser(user)),
    ping: () => withStoreErrors(async () => void (await findUser({ email: '', service: '' }))),
    close: () => connection.close(),
  };
}

/** Finds a user within a transaction. */
export async function findUserInTransaction(
  transaction: Transaction<Tables>,
  user: ServiceUser,
): Promise<UserLookupResult> {
  return toLookupResult(await userQuery(transaction, user).execute());
}

function userQuery(database: Database, { email, service }: ServiceUser) {
  return database
    .selectFrom('services as s')
    .leftJoin('users as u', (join) => join.onRef('u.service', '=', 's.id').on('u.email', '=', email))
    .leftJoin('nodes as n', 'n.id', 'u.nodeid')
    .leftJoin('node_meta as m', 'm.node_id', 'u.nodeid')
    .select(['s.pattern', 'u.uid', 'u.client_state', 'u.created_at', 'u.replaced_at', 'n.node', 'm.revoked_before'])
    .select(sql<string | null>`cast(u.generation as char)`.as('generation'))
    .select(sql<string>`cast(coalesce(u.keys_changed_at, 0) as char)`.as('keys_changed_at'))
    .where('s.service', '=', service)
    .orderBy('u.created_at', 'desc')
    .orderBy('u.uid', 'desc')
    .limit(sql.lit(ROWS_MAX));
}

type UserRow = ReturnType<ReturnType<typeof userQuery>['compile']> extends CompiledQuery<infer Row> ? Row : never;

/** The current row is the newest one with the highest generation. The other rows supply the old client states. */
function toLookupResult(rows: readonly UserRow[]): UserLookupResult {
  const pattern = rows[0]?.pattern ?? undefined;
  const [current, ...older] = rows.length > 1 ? [...rows].sort(byGeneration) : rows;
  if (current === undefined || current.uid === null) return { pattern, user: undefined };
  const generation = BigInt(current.generation ?? 0);
  const { uid, node, client_state: clientState } = current;
  const isRevoked = (current.created_at ?? 0) <= (current.revoked_before ?? -1);
  // The last row of a retired (permanently blocked) user is marked as replaced, but still counts as current.
  const isCurrent = current.replaced_at === null || generation === RETIRED_GENERATION;
  const oldClientStates = older.map(({ client_state }) => client_state ?? '').filter((state) => state !== clientState);
  return {
    pattern,
    user: {
      uid,
      generation,
      keysChangedAt: BigInt(current.keys_changed_at),
      clientState: clientState ?? '',
      oldClientStates,
      node: node ?? '',
      hasNode: node !== null && isCurrent && !isRevoked,
      version: [uid, generation, current.keys_changed_at, current.replaced_at, isRevoked].join('/'),
    },
  };
}

/** The sort is stable, so rows of the same generation stay newest first. */
function byGeneration(left: UserRow, right: UserRow): number {
  return Number(BigInt(right.generation ?? 0) - BigInt(left.generation ?? 0));
}
