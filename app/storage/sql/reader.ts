/** The account reader for SQL stores. */

import type { CompiledQuery } from 'kysely';
import { DEVICE_COMMANDS_MAX, DEVICES_MAX, SESSIONS_MAX } from '../account-limits.ts';
import type { AccountReader } from '../ports.ts';
import type { AccountRecord, OneTimeTokenRecord, SessionRecord, TokenWithAccount } from '../records.ts';
import { createBatchedLookup } from './batching.ts';
import type { SqlConnection } from './dialect/dialect.ts';
import type { AccountRow, Database, MailRow, SessionRow } from './schema.ts';
import { withStoreErrors } from './unavailable.ts';

const ACCOUNT_COLUMNS = [
  'uid',
  'normalizedEmail',
  'email',
  'verified',
  'generation',
  'keysChangedAt',
  'createdAt',
  'verifierVersion',
  'authSalt',
  'lockedAt',
  'locale',
] as const;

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

type ReadAccountRow = Pick<AccountRow, (typeof ACCOUNT_COLUMNS)[number]>;

/** Converts an account row to a record. Returns undefined for a deleted account. */
export function accountRecord(row: ReadAccountRow | undefined): AccountRecord | undefined {
  if (row === undefined || row.normalizedEmail === null) return undefined;
  return { ...row, normalizedEmail: row.normalizedEmail, verified: row.verified === 1 };
}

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

/** Joins a session with its account. Account columns are prefixed where the names collide. */
function sessionQuery(database: Database, storedIds: readonly string[]) {
  return database
    .selectFrom('sessions as s')
    .leftJoin('accounts as a', 'a.uid', 's.uid')
    .select(SESSION_COLUMNS.map((column) => `s.${column}` as const))
    .select([
      'a.normalizedEmail',
      'a.email',
      'a.verified',
      'a.generation as accountGeneration',
      'a.keysChangedAt',
      'a.createdAt as accountCreatedAt',
      'a.verifierVersion',
      'a.authSalt',
      'a.lockedAt',
      'a.locale',
    ])
    .where('s.storedId', 'in', storedIds)
    .compile();
}

type JoinedRow = ReturnType<typeof sessionQuery> extends CompiledQuery<infer Row> ? Row : never;

/** Lists each column explicitly, here and below, because object rest syntax would double the time per row. */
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
  const { uid, normalizedEmail, email, accountGeneration, keysChangedAt, accountCreatedAt, verifierVersion, authSalt } =
    row;
  const token = sessionRecord(row);
  if (
    normalizedEmail === null ||
    email === null ||
    accountGeneration === null ||
    keysChangedAt === null ||
    accountCreatedAt === null ||
    verifierVersion === null ||
    authSalt === null
  ) {
    return { token, account: undefined };
  }
  const account = {
    uid,
    normalizedEmail,
    email,
    verified: row.verified === 1,
    generation: accountGeneration,
    keysChangedAt,
    createdAt: accountCreatedAt,
    verifierVersion,
    authSalt,
    lockedAt: row.lockedAt,
    locale: row.locale,
  };
  return { token, account };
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
