/** The account reader for SQL stores. */

import type { CompiledQuery } from 'kysely';
import { DEVICE_COMMANDS_MAX, DEVICES_MAX, SESSIONS_MAX } from '../account-limits.ts';
import type { AccountReader } from '../ports.ts';
import type { OneTimeTokenRecord, SessionRecord, TokenWithAccount } from '../records.ts';
import { ACCOUNT_COLUMNS, accountRecord, type ReadAccountRow } from './account-columns.ts';
import { createBatchedLookup } from './batching.ts';
import type { SqlConnection } from './dialect/dialect.ts';
import type { Database, MailRow, SessionRow } from './schema.ts';
import { withStoreErrors } from './unavailable.ts';

/** Each account column with its name in a row that also holds a session, because some names collide. */
const JOINED_ACCOUNT_COLUMNS = ACCOUNT_COLUMNS.map((column) => ({ column, alias: `account_${column}` as const }));

const SESSION_COLUMNS = [
  'storedId',
  'uid',
  'sealedHawkKey',
  'generation',
  'createdAt',
  'lastAccessAt',
  'syncedAt',
  'userAgent',
  'deviceId',
  'clientId',
  'scope',
  'lineage',
  'origin',
  'deadAt',
] as const;

/** Creates a reader on an open connection. Closing the reader closes the connection. */
export function createSqlReader(connection: SqlConnection): AccountReader {
  const { database } = connection;
  // Prepared lazily, because the reader may be created before the tables exist.
  const sessionById = lazily(() =>
    createBatchedLookup(connection, { query: (ids) => sessionQuery(database, ids), keyOf: (row) => row.storedId }),
  );
  const byEmail = lazily(() => connection.prepareFirst(accountQuery(database, 'normalizedEmail')));
  const byUid = lazily(() => connection.prepareFirst(accountQuery(database, 'uid')));
  const mailFailure = lazily(() => connection.prepareFirst(mailQuery(database)));
  return {
    accountByEmail: (normalizedEmail) => withStoreErrors(async () => accountRecord(await byEmail()([normalizedEmail]))),
    accountByUid: (uid) => withStoreErrors(async () => accountRecord(await byUid()([uid]))),
    sessionWithAccount: (storedId) => withStoreErrors(async () => splitSession(await sessionById()(storedId))),
    oneTimeTokenWithAccount: (kind, storedId) =>
      withStoreErrors(async () => {
        const token = await database
          .selectFrom('oneTimeTokens')
          .selectAll()
          .where('storedId', '=', storedId)
          .where('kind', '=', kind)
          .executeTakeFirst();
        if (token === undefined) return undefined;
        return {
          token,
          account: accountRecord(await byUid()([token.uid])),
        } satisfies TokenWithAccount<OneTimeTokenRecord>;
      }),
    devicesOf: ({ uid }) => withStoreErrors(() => devicesOf(database, uid)),
    sessionsOf: ({ uid }) =>
      withStoreErrors(async () => {
        const rows = await database
          .selectFrom('sessions')
          .select(SESSION_COLUMNS)
          .where('uid', '=', uid)
          .where('deadAt', 'is', null)
          .orderBy('createdAt', 'desc')
          .orderBy('storedId')
          .limit(SESSIONS_MAX)
          .execute();
        return rows.map(sessionRecord);
      }),
    deviceCommands: ({ uid, id }) =>
      withStoreErrors(() =>
        database
          .selectFrom('deviceCommands')
          .selectAll()
          .where('uid', '=', uid)
          .where('deviceId', '=', id)
          .orderBy('index')
          .limit(DEVICE_COMMANDS_MAX)
          .execute(),
      ),
    mailFailedAt: ({ uid, kind }) =>
      withStoreErrors(async () => (await mailFailure()([uid, kind]))?.failedAt ?? undefined),
    ping: () => withStoreErrors(async () => void (await byUid()(['']))),
    close: () => connection.close(),
  };
}

/** Calls `create` on first use, and caches its result. */
export function lazily<Value>(create: () => Value): () => Value {
  let cached: { value: Value } | undefined;
  return () => {
    cached ??= { value: create() };
    return cached.value;
  };
}

/** In the prepared queries below, '' is a placeholder for a parameter that is bound on each call. */
function mailQuery(database: Database): CompiledQuery<Pick<MailRow, 'failedAt'>> {
  return database.selectFrom('mails').select('failedAt').where('uid', '=', '').where('kind', '=', '').compile();
}

function accountQuery(database: Database, by: 'uid' | 'normalizedEmail'): CompiledQuery<ReadAccountRow> {
  return database.selectFrom('accounts').select(ACCOUNT_COLUMNS).where(by, '=', '').compile();
}

/** Joins a session with its account. */
function sessionQuery(database: Database, storedIds: readonly string[]) {
  return database
    .selectFrom('sessions as s')
    .leftJoin('accounts as a', 'a.uid', 's.uid')
    .select(SESSION_COLUMNS.map((column) => `s.${column}` as const))
    .select(JOINED_ACCOUNT_COLUMNS.map(({ column, alias }) => `a.${column} as ${alias}` as const))
    .where('s.storedId', 'in', storedIds)
    .compile();
}

type JoinedRow = ReturnType<typeof sessionQuery> extends CompiledQuery<infer Row> ? Row : never;

/** Lists each column explicitly, because object rest syntax would double the time per row. */
function sessionRecord(row: SessionRow): SessionRecord {
  return {
    storedId: row.storedId,
    uid: row.uid,
    sealedHawkKey: row.sealedHawkKey,
    generation: row.generation,
    createdAt: row.createdAt,
    lastAccessAt: row.lastAccessAt,
    syncedAt: row.syncedAt,
    userAgent: row.userAgent,
    deviceId: row.deviceId,
    clientId: row.clientId,
    scope: row.scope,
    lineage: row.lineage ?? undefined,
    origin: row.origin ?? undefined,
    deadAt: row.deadAt,
  };
}

function splitSession(row: JoinedRow | undefined): TokenWithAccount<SessionRecord> | undefined {
  if (row === undefined) return undefined;
  const account: Record<string, unknown> = {};
  for (const { column, alias } of JOINED_ACCOUNT_COLUMNS) account[column] = row[alias];
  // If the account's row has been pruned, all columns are null, which reads as a deleted account.
  return { token: sessionRecord(row), account: accountRecord(account as ReadAccountRow) };
}

async function devicesOf(database: Database, uid: string) {
  const rows = await database
    .selectFrom('devices as d')
    .innerJoin('sessions as s', 's.storedId', 'd.sessionStoredId')
    .selectAll('d')
    .select([
      's.sealedHawkKey',
      's.generation',
      's.createdAt as sessionCreatedAt',
      's.lastAccessAt',
      's.syncedAt',
      's.userAgent',
      's.deviceId',
      's.clientId',
      's.scope',
      's.lineage',
      's.origin',
    ])
    .where('d.uid', '=', uid)
    .where('s.deadAt', 'is', null)
    .orderBy('d.createdAt')
    .orderBy('d.id')
    .limit(DEVICES_MAX)
    .execute();
  return rows.map(
    ({
      sealedHawkKey,
      generation,
      sessionCreatedAt,
      lastAccessAt,
      syncedAt,
      userAgent,
      deviceId,
      clientId,
      scope,
      lineage,
      origin,
      ...device
    }) => ({
      device,
      session: {
        storedId: device.sessionStoredId,
        uid,
        sealedHawkKey,
        generation,
        createdAt: sessionCreatedAt,
        lastAccessAt,
        syncedAt,
        userAgent,
        deviceId,
        clientId,
        scope,
        lineage: lineage ?? undefined,
        origin: origin ?? undefined,
        deadAt: null,
      },
    }),
  );
}
