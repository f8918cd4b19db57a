/** Reads a user's storage node assignment from a SQL store. On MySQL, simultaneous lookups share one query. */

import { type CompiledQuery, sql } from 'kysely';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import type { AssignmentReader, ServiceUser, UserLookupResult } from '../../assignment-ports.ts';
import { createBatchedLookup, createBatchedQuery } from '../batching.ts';
import type { SqlConnection } from '../dialect/dialect.ts';
import { lazily } from '../reader.ts';
import type { Database } from '../schema.ts';
import { withStoreErrors } from '../unavailable.ts';

/**
 * Maximum rows read per user: the current row, and older rows whose client states (hashes of former encryption keys)
 * must be rejected.
 */
export const ROWS_MAX = 100;

/** Most users have one row. A batch that reaches this limit may lack rows. */
const BATCH_ROWS_MAX = 500;

const COLUMNS = [
  's.pattern',
  'u.uid',
  'u.client_state',
  'u.created_at',
  'u.replaced_at',
  'n.node',
  'm.revoked_before',
  sql<string | null>`cast(u.generation as char)`.as('generation'),
  sql<string>`cast(coalesce(u.keys_changed_at, 0) as char)`.as('keys_changed_at'),
] as const;

/** Creates a reader on an open connection. Closing the reader closes the connection. */
export function createAssignmentReader(connection: SqlConnection): AssignmentReader {
  const { database } = connection;
  const readBatch = createBatchedQuery(connection, { query: (emails) => knownUsersQuery(database, emails).compile() });
  const findUser = async (user: ServiceUser) => {
    const batch = await readBatch(user.email);
    const rows = batch.filter(({ service, email }) => service === user.service && email === user.email);
    const isUnknown = rows.length === 0;
    const mayLackRows = batch.length === BATCH_ROWS_MAX;
    if (isUnknown || mayLackRows) return findUserUnbatched(database, user);
    return toLookupResult(rows.sort(newestFirst).slice(0, ROWS_MAX));
  };
  const findRevoked = lazily(() =>
    createBatchedLookup(connection, {
      query: (ids) =>
        database
          .selectFrom('sessions')
          .select('storedId')
          .where('storedId', 'in', ids)
          .where('deadAt', 'is not', null)
          .compile(),
      keyOf: (row) => row.storedId,
    }),
  );
  return {
    isSignedOut: (storedId) => withStoreErrors(async () => (await findRevoked()(storedId)) !== undefined),
    findUser: (user) => withStoreErrors(() => findUser(user)),
    ping: () => withStoreErrors(async () => void (await readBatch(''))),
    close: () => connection.close(),
  };
}

/** Finds a user with a query of its own, which also yields the pattern for an unknown user. */
export async function findUserUnbatched(database: Database, user: ServiceUser): Promise<UserLookupResult> {
  return toLookupResult(await userQuery(database, user).execute());
}

/** Does not sort, because MySQL would create a temporary table for that. */
function knownUsersQuery(database: Database, emails: readonly string[]) {
  return database
    .selectFrom('users as u')
    .leftJoin('services as s', 's.id', 'u.service')
    .leftJoin('nodes as n', 'n.id', 'u.nodeid')
    .leftJoin('node_meta as m', 'm.node_id', 'u.nodeid')
    .select([...COLUMNS, 's.service', 'u.email'])
    .where('u.email', 'in', emails)
    .limit(sql.lit(BATCH_ROWS_MAX));
}

function userQuery(database: Database, { email, service }: ServiceUser) {
  return database
    .selectFrom('services as s')
    .leftJoin('users as u', (join) => join.onRef('u.service', '=', 's.id').on('u.email', '=', email))
    .leftJoin('nodes as n', 'n.id', 'u.nodeid')
    .leftJoin('node_meta as m', 'm.node_id', 'u.nodeid')
    .select(COLUMNS)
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

function newestFirst(left: UserRow, right: UserRow): number {
  return (right.created_at ?? 0) - (left.created_at ?? 0) || (right.uid ?? 0) - (left.uid ?? 0);
}

/** The sort is stable, so rows of the same generation stay newest first. */
function byGeneration(left: UserRow, right: UserRow): number {
  return Number(BigInt(right.generation ?? 0) - BigInt(left.generation ?? 0));
}
