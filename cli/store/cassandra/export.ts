/** Reads the records of a Cassandra store. A row counts only if the store's readers would accept it. */

import { hash } from 'node:crypto';
import { skippedSecondFactor } from '../../../app/domain/accounts/security.ts';
import { SERVICE_PATTERNS } from '../../../app/domain/assignments/services.ts';
import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { ASSIGNMENT, NODE, nodeRecord } from '../../../app/storage/cassandra/assignments/columns.ts';
import { uidCounterName } from '../../../app/storage/cassandra/assignments/counters.ts';
import { ASSIGNMENT_STATEMENTS } from '../../../app/storage/cassandra/assignments/statements.ts';
import type { CassandraClient, Row } from '../../../app/storage/cassandra/client.ts';
import * as columns from '../../../app/storage/cassandra/columns.ts';
import { wasApplied } from '../../../app/storage/cassandra/events.ts';
import { selectList } from '../../../app/storage/cassandra/mapping.ts';
import { isLiveSessionOfDevice } from '../../../app/storage/cassandra/reader.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { isReplacedByNext } from '../../../app/storage/records.ts';
import { lazily } from '../../../app/storage/sql/reader.ts';
import type { ExportPort } from '../../../app/store-move/ports.ts';
import { KINDS, type Kind, portableCursor, type Records } from '../../../app/store-move/records.ts';
import { type Lookup, openUserExport } from './export-users.ts';
import type { Scan, ScannedTable } from './scan.ts';

export interface CassandraAccess {
  readonly client: CassandraClient;
  readonly scan: Scan;
  /** The regions that run services. */
  readonly regions: readonly string[];
  readonly now: () => number;
}

/** Rows in flight. It hides the round trip between regions. */
export const CONCURRENCY = { atOnce: 128 };
const SAMPLE_ROWS = 500;
const { isLive, numberOf, textOf } = columns;

function scanned(table: string, key: string, mapping: Parameters<typeof selectList>[0], more: string): ScannedTable {
  return { table, key, columns: `${selectList(mapping)}, ${more}` };
}

const ACCOUNT = { ...columns.ACCOUNT, ...columns.SEALED, ...columns.SECURITY, ...columns.SPELLING };
const TABLES: Readonly<Record<Kind, ScannedTable>> = {
  nodes: scanned('picl.nodes', 'service', NODE, 'service, removed'),
  accounts: scanned('picl_claims.accounts', 'normalized_email', ACCOUNT, 'state'),
  sessions: scanned('picl.sessions', 'stored_id', columns.SESSION, 'device_id, dead_at'),
  devices: scanned('picl.devices', 'uid', columns.DEVICE, 'uid, id, dead_at'),
  tokens: scanned('picl.one_time_tokens', 'stored_id', columns.TOKEN, 'dead_at'),
  messages: scanned('picl.device_commands', 'uid, device_id', columns.DEVICE_COMMAND, 'given_at'),
  mails: scanned('picl.mails', 'region, minute', columns.MAIL, 'region, minute'),
  limits: scanned('picl.limits', 'region, key', columns.LIMIT, 'region, key'),
  users: scanned('picl_claims.assignments', 'service, email', ASSIGNMENT, 'service, email'),
  events: scanned('picl.events', 'region, hour', columns.EVENT, 'region, hour, pending_email'),
};

export function createCassandraExport(access: CassandraAccess): ExportPort {
  const { client, scan, now } = access;
  const lookUp: Lookup = async (cql, keys) => (await client.read(cql, keys, { confirmed: 'all' }))[0];
  let converters = createConverters(access, lookUp);
  return {
    read: async <K extends Kind>(kind: K, after: string | undefined, rowsMax: number) => {
      // The converters cache small tables, which may have changed since the last scan.
      if (after === undefined) converters = createConverters(access, lookUp);
      const { rows, next } = await scan(TABLES[kind], after, rowsMax);
      const converted: (Records[K] | undefined)[] = [];
      await forEachConcurrent(rows.entries(), CONCURRENCY, async ([index, row]) => {
        converted[index] = await converters[kind](row);
      });
      return { records: converted.filter((record) => record !== undefined), rows: rows.length, next };
    },
    estimateRows: async () => {
      const samples = await Promise.all(KINDS.map((kind) => scan(TABLES[kind], undefined, SAMPLE_ROWS)));
      return Math.round(samples.reduce((sum, { rows, share }) => sum + rows.length / share, 0));
    },
    sequences: async () => {
      const counters = Object.keys(SERVICE_PATTERNS).map(async (service) =>
        numberOf(await lookUp(ASSIGNMENT_STATEMENTS.readNumber, { name: uidCounterName(service) }), 'number'),
      );
      // A message's index is the time of its write, in microseconds.
      const ms = Math.max(now(), numberOf((await client.read(STATEMENTS.readTime, []))[0], 'ms'));
      return { uid: Math.max(...(await Promise.all(counters))), messageIndex: (ms + 1) * 1000 };
    },
  };
}

type Converters = { readonly [K in Kind]: (row: Row) => Promise<Records[K] | undefined> };
type Credential = Pick<Records['sessions'], 'uid' | 'normalizedEmail' | 'generation' | 'passwordOnlyAt'> & {
  deadAt: number | null;
};

function createConverters({ client, scan, regions }: CassandraAccess, lookUp: Lookup): Converters {
  const ifValid = async <Token extends Credential>(token: Token | undefined) => {
    if (token === undefined || token.deadAt !== null) return undefined;
    const account = await lookUp(STATEMENTS.readAccount, { normalized_email: token.normalizedEmail });
    if (skippedSecondFactor(token.passwordOnlyAt, numberOf(account, 'second_factor_at'))) return undefined;
    return isLive(account, token.uid) && account['generation'] === token.generation ? token : undefined;
  };
  const userExport = lazily(() => openUserExport(client, scan, lookUp));
  const feedReaders = new Map<string, Promise<Row | undefined>>();
  return {
    nodes: async (row) => (row['removed'] ? undefined : { ...nodeRecord(row), service: textOf(row, 'service') }),
    accounts: async (row) => (isLive(row) ? columns.sealedAccountRecord(row) : undefined),
    sessions: (row) => ifValid(columns.sessionRecord(row)),
    messages: async (row) => columns.deviceCommandRecord(row),
    users: async (row) => (await userExport())(row),
    devices: async (row) => {
      const device = columns.liveDeviceRecord(row);
      if (device === undefined) return undefined;
      const sessionRow = await lookUp(STATEMENTS.readSession, { stored_id: device.sessionStoredId });
      const session = await ifValid(columns.sessionRecord(sessionRow));
      if (session === undefined || !isLiveSessionOfDevice(session, device)) return undefined;
      return { ...device, lastAccessAt: session.lastAccessAt };
    },
    tokens: async (row) => {
      const token = await ifValid(columns.oneTimeTokenRecord(row));
      if (token === undefined || !isReplacedByNext(token.kind)) return token;
      const newest = await lookUp(STATEMENTS.readNewestToken, { uid: token.uid, kind: token.kind });
      return newest === undefined || newest['stored_id'] === token.storedId ? token : undefined;
    },
    mails: async (row) => {
      const mail = columns.queuedMail(row);
      if (mail.sealed === '') return undefined;
      const newest = await lookUp(STATEMENTS.readNewestMail, { uid: mail.uid, kind: mail.kind });
      if (newest?.['id'] !== mail.id) return undefined;
      return { ...mail, failedAt: (newest['failed_id'] === mail.id && numberOf(newest, 'failed_at')) || null };
    },
    // Each region counts separately. The row that expires last stands for all of them, with the strictest values.
    limits: async (row) => {
      const key = textOf(row, 'key');
      const rows = await Promise.all(regions.map((region) => lookUp(STATEMENTS.readLimit, { region, key })));
      const highest = (column: string) => Math.max(...rows.map((other) => numberOf(other, column)));
      const last = rows.findIndex((other) => other?.['expires_at'] === highest('expires_at'));
      if (regions[last] !== row['region']) return undefined;
      return {
        ...columns.limitRecord(row),
        limitKey: key,
        hits: highest('hits'),
        blockedUntil: highest('blocked_until'),
      };
    },
    events: async (row) => {
      const event = columns.storedEvent(row);
      const region = textOf(row, 'region');
      const email = textOf(row, 'pending_email');
      if (!feedReaders.has(region))
        feedReaders.set(region, lookUp(STATEMENTS.readFeedReader, { region, reader: 'services' }));
      if (event.cursor <= textOf(await feedReaders.get(region), 'cursor')) return undefined;
      // A pending event counts if its change was applied. While writes are paused, that outcome is final.
      if (email && !wasApplied(event, await lookUp(STATEMENTS.readSealedAccount, { normalized_email: email })))
        return undefined;
      return { ...event, cursor: portableCursor(event.at, hash('sha256', region + event.cursor).slice(0, 32)) };
    },
  };
}
