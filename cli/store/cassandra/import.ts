/**
 * Writes records to a Cassandra store, with their index rows. All writes are plain inserts at EACH_QUORUM, even where
 * dbwriters use LWTs: the tables were truncated, no service can write, and the timestamps lie in the past.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { DAY_MS, HOUR_MS } from '../../../app/platform/durations.ts';
import { assignmentValues, nodeValues, purgeEntryValues } from '../../../app/storage/cassandra/assignments/columns.ts';
import { raiseUidCounters } from '../../../app/storage/cassandra/assignments/counters.ts';
import { bucketOf, cursorAt, dayOf } from '../../../app/storage/cassandra/assignments/user-change.ts';
import type { CassandraClient, NamedValues } from '../../../app/storage/cassandra/client.ts';
import * as columns from '../../../app/storage/cassandra/columns.ts';
import { EVENT_SECONDS, NO_EXPIRY_SECONDS, REVOCATION_SECONDS } from '../../../app/storage/cassandra/lifetimes.ts';
import { insertClause } from '../../../app/storage/cassandra/mapping.ts';
import type { StoreContext } from '../../../app/storage/cassandra/operation.ts';
import { createCassandraStore } from '../../../app/storage/cassandra/store.ts';
import { minuteOf } from '../../../app/storage/mail-ports.ts';
import { MARKER_KEY, type MoveMarker, READ_CASSANDRA_MARKER } from '../../../app/storage/move-marker.ts';
import { isReplacedByNext } from '../../../app/storage/records.ts';
import type { ImportPort } from '../../../app/store-move/ports.ts';
import { expiryOf, type Kind, type Records } from '../../../app/store-move/records.ts';
import { type CassandraAccess, CONCURRENCY } from './export.ts';

/** The tables that hold records. */
export const DATA_TABLES = [
  'picl_claims.accounts',
  'picl.account_emails',
  'picl.sessions',
  'picl.account_sessions',
  'picl.devices',
  'picl.session_devices',
  'picl.device_commands',
  'picl.one_time_tokens',
  'picl.newest_tokens',
  'picl.mails',
  'picl.newest_mails',
  'picl.limits',
  'picl.events',
  'picl.event_hours',
  'picl.feed_readers',
  'picl.nodes',
  'picl_claims.assignments',
  'picl.node_users',
  'picl.left_data',
  'picl.left_days',
];

const OPERATION_TIMEOUT_MS = 60_000;

/** Without `seconds`, the row expires with its record. */
type Insert = readonly [table: string, values: NamedValues, seconds?: number];

const INSERTS: { readonly [K in Kind]: (record: Records[K], regions: readonly string[]) => readonly Insert[] } = {
  nodes: (node) => [['picl.nodes', { ...nodeValues(node), service: node.service, removed: false }]],
  accounts: (account) => {
    const state = { state: 'live', verified_by: columns.NO_UID, previous_generation: 0 };
    const spelling = { spelling: account.spelling ?? '', spelling_generation: account.spellingGeneration ?? 0 };
    const security = { sealed_security: account.sealedSecurity ?? undefined };
    return [
      ['picl_claims.accounts', { ...columns.newAccountValues(account), ...state, ...spelling, ...security }],
      ['picl.account_emails', { uid: account.uid, normalized_email: account.normalizedEmail }],
    ];
  },
  sessions: (session) => {
    const { uid, createdAt, storedId, deviceId } = session;
    return [
      ['picl.sessions', { ...columns.sessionValues({ ...session, deadAt: null }), device_id: deviceId ?? undefined }],
      ['picl.account_sessions', { uid, created_at: createdAt, stored_id: storedId, written: true }],
    ];
  },
  devices: (device) => {
    const claim = { uid: device.uid, device_id: device.id, claimed_at: device.createdAt, claimed_by: randomUUID() };
    return [
      ['picl.devices', columns.deviceValues(device)],
      ['picl.session_devices', { ...claim, session_stored_id: device.sessionStoredId }, REVOCATION_SECONDS],
    ];
  },
  tokens: (token) => {
    const { uid, kind, storedId, createdAt } = token;
    const pointer: Insert = ['picl.newest_tokens', { uid, kind, stored_id: storedId, created_at: createdAt }];
    return [['picl.one_time_tokens', columns.oneTimeTokenValues(token)], ...(isReplacedByNext(kind) ? [pointer] : [])];
  },
  messages: (message) => {
    const state = { characters: message.payload.length, given_at: message.givenAt ?? undefined };
    return [['picl.device_commands', { ...columns.deviceCommandValues(message), ...state }]];
  },
  mails: (mail, [region]) => {
    const { uid, kind, id, failedAt } = mail;
    return [
      ['picl.mails', { ...columns.mailValues(mail), region, minute: minuteOf(mail) }],
      ['picl.newest_mails', { uid, kind, id, failed_id: id, failed_at: failedAt ?? 0 }],
    ];
  },
  limits: (limit, regions) => {
    const values = { ...columns.limitValues(limit), key: limit.limitKey, change_id: randomUUID() };
    return regions.map((region) => ['picl.limits', { ...values, region }]);
  },
  events: (event, [region]) => {
    const hour = Math.floor(event.at / HOUR_MS);
    return [
      ['picl.events', { ...columns.eventValues(event), region, hour, pending_email: '' }],
      ['picl.event_hours', { region, hour }, EVENT_SECONDS],
    ];
  },
  users: ({ service, email, current, left, placedAt, oldClientStates }) => {
    const state = { placedAt, oldClientStates, isUnassigned: current.leftAt !== null, changeId: randomUUID() };
    const assignment = { ...assignmentValues({ ...current, ...state }), service, email };
    const inserts: Insert[] = [['picl_claims.assignments', assignment]];
    for (const data of [current, ...left].filter(({ node }) => node !== '')) {
      const { uid, node, leftAt } = data;
      inserts.push(['picl.node_users', { service, node, bucket: bucketOf(uid), uid, email }]);
      if (leftAt === null) continue;
      const cursor = `${cursorAt(leftAt)}-${uid}`;
      const day = { service, day: dayOf(cursor) };
      inserts.push(['picl.left_days', day]);
      inserts.push(['picl.left_data', { ...day, ...purgeEntryValues({ ...data, cursor, email }) }]);
    }
    return inserts;
  },
};

export function createCassandraImport({ client, regions, now }: CassandraAccess): Omit<ImportPort, 'clear'> {
  const read = (cql: string, keys: Parameters<CassandraClient['read']>[1]) =>
    client.read(cql, keys, { confirmed: 'all' });
  const context: StoreContext = {
    client,
    now,
    newId: randomUUID,
    operationTimeoutMs: OPERATION_TIMEOUT_MS,
    confirmations: { rows: read, claims: read },
    region: String(regions[0]),
    sessionIdleMs: 0,
  };
  return {
    write: async (kind, records, marker) => {
      await forEachConcurrent(records, CONCURRENCY, async (record) => {
        const left = Math.max(1, Math.ceil((expiryOf(kind, record) - now()) / 1000));
        const ttl = Number.isFinite(left) ? Math.min(left, REVOCATION_SECONDS) : NO_EXPIRY_SECONDS;
        for (const [table, values, seconds = ttl] of INSERTS[kind](record, regions))
          await insert(client, [table, values, seconds], (now() - DAY_MS) * 1000);
      });
      await writeCassandraMarker(client, marker);
    },
    raiseSequences: async ({ uid, messageIndex }) => {
      await raiseUidCounters(context, () => uid);
      // Cassandra takes message indexes from the clock, so the clock must pass the highest one.
      const aheadMs = Math.ceil(messageIndex / 1000 - now());
      if (aheadMs > OPERATION_TIMEOUT_MS)
        throw new Error(`message indexes are ahead of the clock: run this again in ${Math.ceil(aheadMs / 1000)} s`);
      if (aheadMs > 0) await sleep(aheadMs);
    },
    assignments: createCassandraStore(context),
  };
}

export async function writeCassandraMarker(client: CassandraClient, marker: MoveMarker | undefined): Promise<void> {
  const [row] = await client.read(READ_CASSANDRA_MARKER, [], { confirmed: 'each-quorum' });
  const values = { scope: MARKER_KEY, region: 'all', reason: marker === undefined ? '' : JSON.stringify(marker) };
  await insert(
    client,
    ['picl.fences', values, NO_EXPIRY_SECONDS],
    client.timestamp(columns.numberOf(row, 'written_at')),
  );
}

function insert(client: CassandraClient, [table, values, seconds]: Insert, writtenAt: number): Promise<void> {
  const cql = `INSERT INTO ${table} ${insertClause(Object.keys(values))} USING TIMESTAMP :written_at AND TTL :seconds`;
  return client.write(cql, { ...values, written_at: writtenAt, seconds }, { confirmed: 'each-quorum' });
}
