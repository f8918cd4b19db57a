/**
 * Reads accounts, tokens and devices from Cassandra. A local result that would cause a request to be rejected is first
 * confirmed by a read in all regions.
 */

import { createWorkQueue, QueueFull } from '../../platform/concurrency/work-queue.ts';
import { DEVICES_MAX, SESSIONS_MAX } from '../account-limits.ts';
import type { StoreUnavailable } from '../errors.ts';
import type { AccountKey, AccountReader, Requester } from '../ports.ts';
import {
  type DeviceRecord,
  type DeviceWithSession,
  isReplacedByNext,
  type OneTimeTokenRecord,
  type SessionRecord,
} from '../records.ts';
import { claimByEmail, claimByUid, claimOfToken, findRow, type ReadingContext, readRow } from './claims.ts';
import type { CassandraClient, Row } from './client.ts';
import {
  accountRecord,
  createdSessionRecord,
  deviceCommandRecord,
  isCreated,
  isLive,
  liveDeviceRecord,
  numberOf,
  oneTimeTokenRecord,
  sessionRecord,
  textOf,
} from './columns.ts';
import type { Confirmations } from './confirmation.ts';
import { cassandraUnavailable } from './errors.ts';
import { createMailReader } from './mail-operations.ts';
import { STATEMENTS } from './statements.ts';

/** Concurrent session reads for one request that lists an account's devices or sessions. */
const READS_PER_LIST = 16;
/**
 * Concurrent session reads across all lists. This is a small share of the client's limit, so that large lists do not
 * starve other requests.
 */
const TOTAL_READS_MAX = 64;
const SESSIONS_WAITING_MAX = 1024;
/** Matches the default Cassandra request timeout. */
const QUEUE_TIMEOUT_MS = 2000;
/**
 * Concurrent list requests per account. Further ones are rejected immediately, so that they do not delay other
 * accounts.
 */
const LISTS_PER_ACCOUNT_MAX = 16;

interface CassandraReaderOptions {
  readonly client: Pick<CassandraClient, 'read' | 'close'>;
  readonly confirmations: Confirmations;
}

/** Creates a reader on a connected client. Closing the reader closes the client. */
export function createCassandraReader(context: CassandraReaderOptions): AccountReader {
  const { client } = context;
  const limitedClient = limitConcurrency(client);
  /** List requests in flight, by uid. */
  const listRequestsByUid = new Map<string, number>();
  const withListLimit = async <Listed>(uid: string, read: () => Promise<Listed>): Promise<Listed> => {
    const inFlight = listRequestsByUid.get(uid) ?? 0;
    if (inFlight >= LISTS_PER_ACCOUNT_MAX) throw tooManyLists(`${inFlight} lists of one account are being read`);
    listRequestsByUid.set(uid, inFlight + 1);
    try {
      return await read();
    } finally {
      const remaining = (listRequestsByUid.get(uid) ?? 1) - 1;
      if (remaining > 0) listRequestsByUid.set(uid, remaining);
      else listRequestsByUid.delete(uid);
    }
  };
  return {
    accountByEmail: async (normalizedEmail, requester) =>
      toAccount(await claimByEmail(context, 'readAccount', { normalizedEmail, requester })),
    accountByUid: async (uid, requester) => toAccount(await claimByUid(context, 'readAccount', { uid, requester })),
    sessionWithAccount: async (storedId, requester) => {
      const isThere = (row: Row | undefined) => isCreated(row) || numberOf(row, 'dead_at') > 0;
      const row = await findRow(context, STATEMENTS.readSession, { keys: { stored_id: storedId }, requester, isThere });
      if (!isCreated(row)) return undefined;
      const token = createdSessionRecord(row);
      const { uid, generation, deadAt, passwordOnlyAt } = token;
      const owner = { uid, generation, deadAt, passwordOnlyAt, normalizedEmail: textOf(row, 'normalized_email') };
      return { token, account: await readTokenAccount(context, owner, requester) };
    },
    oneTimeTokenWithAccount: async (kind, storedId, requester, options) => {
      const isThere = (row: Row | undefined) => options?.unconfirmed === true || oneTimeTokenRecord(row) !== undefined;
      const row = await findRow(context, STATEMENTS.readToken, { keys: { stored_id: storedId }, requester, isThere });
      const record = oneTimeTokenRecord(row);
      if (record === undefined || record.kind !== kind) return undefined;
      const { normalizedEmail, ...token } = record;
      const [deadAt, account] = await Promise.all([
        token.deadAt ?? replacedAt(context, token, requester),
        readTokenAccount(context, record, requester),
      ]);
      return { token: { ...token, deadAt }, account };
    },
    devicesOf: (account) => withListLimit(account.uid, () => devicesOf({ client, sessions: limitedClient }, account)),
    sessionsOf: ({ uid }) =>
      withListLimit(uid, async () => {
        const indexRows = await client.read(STATEMENTS.readAccountSessions, { uid });
        const ids = indexRows.map((row) => textOf(row, 'stored_id'));
        const liveSessions: SessionRecord[] = [];
        // A second batch is needed only if the first contains revoked sessions.
        while (ids.length > 0 && liveSessions.length < SESSIONS_MAX) {
          const batchIds = ids.splice(0, SESSIONS_MAX);
          const sessionsById = await readSessions(limitedClient, batchIds);
          const isLiveSession = (session: SessionRecord) => session.deadAt === null && session.uid === uid;
          liveSessions.push(...batchIds.flatMap((id) => sessionsById.get(id) ?? []).filter(isLiveSession));
        }
        return liveSessions.slice(0, SESSIONS_MAX);
      }),
    deviceCommands: async ({ uid, id }) =>
      (await client.read(STATEMENTS.readDeviceCommands, { uid, device_id: id })).flatMap(
        (row) => deviceCommandRecord(row) ?? [],
      ),
    ...createMailReader(client),
    ping: async () => void (await readRow(client, STATEMENTS.readEmailEntry, { uid: 'ping' })),
    close: () => client.close(),
  };
}

function toAccount(accountRow: Row | undefined) {
  return accountRow === undefined ? undefined : accountRecord(accountRow);
}

/** Reads a token's account. Skips the read and returns undefined if the token is revoked. */
async function readTokenAccount(
  context: ReadingContext,
  token: Parameters<typeof claimOfToken>[1] & { deadAt: number | null },
  requester: Requester,
) {
  return token.deadAt === null ? toAccount(await claimOfToken(context, token, requester)) : undefined;
}

/**
 * Returns when a newer token of the same kind replaced this one, or null. The `newest_tokens` pointer is written before
 * the token. If the local pointer names another token, either that token is newer or the pointer has not replicated
 * yet, so a read in all regions decides.
 */
async function replacedAt(
  { client, confirmations }: ReadingContext,
  { kind, uid, storedId, createdAt }: OneTimeTokenRecord,
  requester: Requester,
): Promise<number | null> {
  if (!isReplacedByNext(kind)) return null;
  const pointsToOtherToken = (row: Row | undefined) => row !== undefined && textOf(row, 'stored_id') !== storedId;
  if (!pointsToOtherToken(await readRow(client, STATEMENTS.readNewestToken, { uid, kind }))) return null;
  const [newest] = await confirmations.rows(STATEMENTS.readNewestToken, { uid, kind }, requester);
  return pointsToOtherToken(newest) ? Math.max(createdAt, numberOf(newest, 'created_at')) : null;
}

/**
 * Lists the devices whose session is live, points back to the device, and has the account's generation (which increases
 * with each password change). A session with a higher generation is accepted too, because it means that the local
 * account row is stale.
 */
async function devicesOf(
  { client, sessions: sessionClient }: Record<'client' | 'sessions', ReadingContext['client']>,
  { uid, normalizedEmail }: AccountKey,
): Promise<readonly DeviceWithSession[]> {
  if (uid === '') return [];
  const [rows, accountRow] = await Promise.all([
    client.read(STATEMENTS.readDevices, { uid }),
    readRow(client, STATEMENTS.readAccount, { normalized_email: normalizedEmail }),
  ]);
  if (!isLive(accountRow, uid)) return [];
  const devices = rows.map(liveDeviceRecord).filter((device) => device !== undefined);
  const sessions = await readSessions(
    sessionClient,
    devices.map(({ sessionStoredId }) => sessionStoredId),
  );
  const generation = numberOf(accountRow, 'generation');
  return devices
    .flatMap((device) => {
      const session = sessions.get(device.sessionStoredId);
      return session !== undefined && isLiveSessionOfDevice(session, device) && session.generation >= generation
        ? [{ device, session }]
        : [];
    })
    .sort(({ device: left }, { device: right }) => left.createdAt - right.createdAt || (left.id < right.id ? -1 : 1))
    .slice(0, DEVICES_MAX);
}

/** Whether a session is live and belongs to the device. */
export function isLiveSessionOfDevice(session: SessionRecord, device: Pick<DeviceRecord, 'uid' | 'id'>): boolean {
  return session.deadAt === null && session.deviceId === device.id && session.uid === device.uid;
}

/** Reads sessions by stored id, with limited concurrency. */
async function readSessions(
  client: Pick<CassandraClient, 'read'>,
  ids: readonly string[],
): Promise<ReadonlyMap<string, SessionRecord>> {
  const sessions = new Map<string, SessionRecord>();
  const remainingIds = [...ids];
  const readNext = async () => {
    for (let id = remainingIds.pop(); id !== undefined; id = remainingIds.pop()) {
      const record = sessionRecord(await readRow(client, STATEMENTS.readSession, { stored_id: id }));
      if (record === undefined) continue;
      const { normalizedEmail, ...session } = record;
      sessions.set(id, session);
    }
  };
  try {
    await Promise.all(Array.from({ length: READS_PER_LIST }, readNext));
  } finally {
    // One failed read fails the whole list, so cancel the remaining reads.
    remainingIds.length = 0;
  }
  return sessions;
}

/** Wraps a client in a bounded queue. Reads are rejected when the queue is full. */
function limitConcurrency(client: ReadingContext['client']): ReadingContext['client'] {
  const queue = createWorkQueue({
    runningMax: TOTAL_READS_MAX,
    waitingMax: SESSIONS_WAITING_MAX,
    maxWaitMs: QUEUE_TIMEOUT_MS,
  });
  return {
    read: async (...args) => {
      try {
        return await queue.run(() => client.read(...args));
      } catch (error) {
        if (!(error instanceof QueueFull)) throw error;
        throw tooManyLists(`too many session reads are queued for device lists: ${error.message}`);
      }
    },
  };
}

function tooManyLists(what: string): StoreUnavailable {
  return cassandraUnavailable({
    kind: 'busy',
    what,
    remedy: 'this is temporary; if it persists, a client is repeatedly listing many devices',
  });
}
