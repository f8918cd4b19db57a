/** Reads from MySQL. Each result comes from one statement, which is one snapshot and one round trip. */

import { CompiledQuery } from 'kysely';
import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import { IS_READ_ONLY } from '../../../storage/mysql/session.ts';
import { createBatchedLookup } from '../../../storage/sql/batching.ts';
import type { Caller, Precondition, StoredLease, StoredRecord, Target } from '../ports.ts';
import { checkLease, OWNED_UIDS_MAX } from '../rules.ts';
import { ACCESS_COLUMNS, type AccessRow, readOnlyError, readWithAccessCheck } from './access.ts';
import { type Context, LARGE_BYTES, query, storedBytesSql } from './database.ts';

type Entry = readonly [name: string, value: number];

interface UserRow extends AccessRow {
  readonly modified: number;
}

interface TimesRow extends UserRow {
  readonly uid: number;
  readonly lease: string | null;
  /** Null if the user has no collection. */
  readonly times: readonly Entry[] | null;
}

/** A user joined with one collection. `name` is null if there is none. */
interface InfoRow extends UserRow {
  readonly name: string | null;
  readonly value: number;
}

interface RecordRow extends AccessRow {
  readonly lease: string | null;
  /** Null if there is no such record. */
  readonly modified: number | null;
  readonly sortindex: number | null;
  readonly bytes: number;
  readonly payload: Buffer | null;
}

/** A few round trips within a region. */
const SHARED_READ_WAIT_MS = 5;
const INFO_COLUMNS = `${ACCESS_COLUMNS}, u.modified, c.name`;
const USER_COLLECTIONS = 'users u left join collections c on c.uid = u.uid';

export function createReader(context: Context) {
  const { connection, clock, largeReads } = context;
  const { database } = connection;
  // Every sync starts with this read, so simultaneous requests share one statement.
  const selectTimes = createBatchedLookup(connection, {
    query: (uids) =>
      CompiledQuery.raw(`select uid, modified, u.lease, ${ACCESS_COLUMNS},
        (select json_arrayagg(json_array(name, c.modified)) from collections c where c.uid = u.uid) as times
        from users u force index (primary) where uid in (${uids.map(() => '?')})`) as CompiledQuery<TimesRow>,
    keyOf: ({ uid }) => String(uid),
    maxWaitMs: SHARED_READ_WAIT_MS,
  });
  const selectUsage = (uid: number) =>
    query<InfoRow & { storedBytes: number }>(
      database,
      `select ${INFO_COLUMNS}, c.bytes as value, ${storedBytesSql()} as storedBytes from ${USER_COLLECTIONS} where u.uid = ?`,
      [uid],
    );
  const readUsageAsOperator = (uid: number) =>
    readWithAccessCheck(context, { uid, validAt: OPERATOR_VALID_AT }, () => selectUsage(uid));
  const readRecord = async (target: Target, id: string, bytesMax: number): Promise<StoredRecord | undefined> => {
    const [row] = await readWithAccessCheck(context, target, () =>
      query<RecordRow>(
        database,
        `select ${ACCESS_COLUMNS}, u.lease, r.modified, r.sortindex, r.bytes,
         if(r.bytes <= ?, r.payload, null) as payload
       from ${USER_COLLECTIONS} and c.name = ?
       left join records r on r.collection = c.number and r.id = ? and (r.expires is null or r.expires > ${clock()})
       where u.uid = ?`,
        [bytesMax, target.collection, id, target.uid],
      ),
    );
    checkLease(target.leaseUpdate, row.lease);
    if (row.modified === null) return undefined;
    if (row.bytes > bytesMax) return largeReads.run(() => readRecord(target, id, Number.MAX_SAFE_INTEGER));
    return { id, modified: row.modified, sortindex: row.sortindex, payload: row.payload?.toString() ?? '' };
  };
  return {
    collections: async (caller: Caller, knownModified: number | undefined) => {
      const [user] = await readWithAccessCheck(context, caller, async () => {
        const row = await selectTimes(String(caller.uid));
        return row === undefined ? [] : [row];
      });
      checkLease(caller.leaseUpdate, user.lease);
      const { modified } = user;
      const times = modified === knownModified ? [] : (user.times ?? []);
      return { modified, value: times.toSorted(byName).map(([name, time]) => ({ name, modified: time })) };
    },
    counts: async (caller: Caller, check: Precondition) => {
      const rows = await readWithAccessCheck(context, caller, () =>
        query<InfoRow>(
          database,
          `select ${INFO_COLUMNS}, (select count(*) from records force index (recordsByTime)
           where collection = c.number and (expires is null or expires > ${clock()})) as value
         from ${USER_COLLECTIONS} where u.uid = ?`,
          [caller.uid],
        ),
      );
      const { modified } = rows[0];
      check(modified);
      return { modified, value: new Map(entriesOf(rows)) };
    },
    usage: async (caller: Caller) => {
      const rows = await readWithAccessCheck(context, caller, () => selectUsage(caller.uid));
      const { modified, storedBytes } = rows[0];
      return { modified, value: { collections: new Map(entriesOf(rows)), storedBytes } };
    },
    usageOf: async (uid: number) => new Map(entriesOf(await readUsageAsOperator(uid))),
    lastUploadOf: async (uid: number) => {
      const rows = await query<{ modified: number | null }>(
        database,
        `select (select modified from records force index (recordsByTime)
           where collection = c.number order by modified desc limit 1) as modified
         from collections c where c.uid = ? and c.name not in ('meta', 'crypto')`,
        [uid],
      );
      return Math.max(0, ...rows.map(({ modified }) => modified ?? 0));
    },
    ownerOf: async (uid: number) => (await readUsageAsOperator(uid))[0].owner,
    uidsOf: async (owner: string) => {
      const [row] = await query<{ isReadOnly: 0 | 1; uids: number[] | null }>(
        database,
        `select ${IS_READ_ONLY} as isReadOnly, json_arrayagg(uid) as uids from (select uid from users u
         where owner = ? and (exists (select 1 from collections where uid = u.uid)
           or exists (select 1 from batches where uid = u.uid and startedAt > 0)) limit ${OWNED_UIDS_MAX}) owned`,
        [owner],
      );
      if (row?.isReadOnly !== 0) throw readOnlyError();
      return row.uids ?? [];
    },
    readLease: async (caller: Caller): Promise<StoredLease> => {
      const select = `select ${ACCESS_COLUMNS}, u.lease as text, ${clock()} as now from users u where u.uid = ?`;
      const [{ text, now }] = await readWithAccessCheck(context, caller, () =>
        query<AccessRow & StoredLease>(database, select, [caller.uid]),
      );
      return { text, now };
    },
    record: (target: Target, id: string) => readRecord(target, id, LARGE_BYTES),
  };
}

function entriesOf(rows: readonly InfoRow[]): Entry[] {
  return rows.flatMap(({ name, value }) => (name === null ? [] : [[name, value] as const])).sort(byName);
}

function byName([a]: Entry, [b]: Entry): number {
  return a < b ? -1 : 1;
}
