/** Writes records to a SQLite or MySQL store. A page and its marker are one transaction. */

import { HOUR_MS } from '../../platform/durations.ts';
import { minuteOf } from '../../storage/mail-ports.ts';
import { MARKER_KEY, type MoveMarker } from '../../storage/move-marker.ts';
import type { SqlConnection } from '../../storage/sql/dialect/dialect.ts';
import type { Database } from '../../storage/sql/schema.ts';
import { createSqlStore } from '../../storage/sql/store.ts';
import type { ImportPort } from '../ports.ts';
import { CLIENT_STATES_MAX, FIELDS, KINDS, type Kind, type Placement, type Records } from '../records.ts';
import { query, type Row, tableOf } from './export.ts';

/** SQLite caches a prepared statement for each number of rows, so long statements would take much memory. */
const ROWS_PER_STATEMENT = { sqlite: 20, mysql: 500 };

/** Returns the tables that hold records. */
export function dataTables(accounts: string): readonly string[] {
  return [...KINDS.map((kind) => tableOf(kind, accounts)), 'node_meta', 'feedReaders'];
}

export async function writeSqlMarker(database: Database, marker: MoveMarker | undefined): Promise<void> {
  if (marker === undefined) await query(database, 'delete from dynamic_settings where setting = ?', [MARKER_KEY]);
  else await query(database, 'replace into dynamic_settings values (?, ?, null)', [MARKER_KEY, JSON.stringify(marker)]);
}

/** @param region the name of the store's event feed. */
export function createSqlImport(
  connection: SqlConnection,
  { region, accountsTable }: { readonly region: string; readonly accountsTable: () => string },
): Omit<ImportPort, 'raiseSequences'> {
  const { database, dialect } = connection;
  return {
    write: (kind, records, marker) =>
      database.transaction().execute(async (transaction) => {
        const table = tableOf(kind, accountsTable());
        const insert: Insert = async (rows, columns = Object.keys(rows[0] ?? {})) => {
          const names = columns.map((name) => `\`${name}\``);
          const tuple = `(${columns.map(() => '?')})`;
          for (let start = 0; start < rows.length; start += ROWS_PER_STATEMENT[dialect]) {
            const batch = rows.slice(start, start + ROWS_PER_STATEMENT[dialect]);
            const values = toSqlValues(batch as Row[], columns);
            await query(transaction, `insert into ${table} (${names}) values ${batch.map(() => tuple)}`, values);
          }
        };
        await createWriters(transaction, insert, region)[kind](records);
        await writeSqlMarker(transaction, marker);
      }),
    clear: async () => {
      for (const table of dataTables(accountsTable()))
        await query(database, `${dialect === 'mysql' ? 'truncate' : 'delete from'} ${table}`);
    },
    // The host is needed only to write events.
    assignments: createSqlStore({ connection, region, accountsHost: '', now: Date.now }),
  };
}

/** Inserts into the kind's main table. @param columns @default the fields of the first row */
type Insert = (rows: readonly object[], columns?: readonly string[]) => Promise<void>;
type Writers = { readonly [K in Kind]: (records: readonly Records[K][]) => Promise<void> };

function toSqlValues(rows: readonly Row[], columns: readonly string[]): unknown[] {
  const values: unknown[] = [];
  for (const row of rows)
    for (const name of columns) values.push(typeof row[name] === 'boolean' ? Number(row[name]) : (row[name] ?? null));
  return values;
}

function createWriters(database: Database, insert: Insert, region: string): Writers {
  const withoutEmail = (kind: Kind) => FIELDS[kind].filter((field) => field !== 'normalizedEmail');
  return {
    accounts: (records) => insert(records, FIELDS.accounts),
    sessions: (records) => insert(records, withoutEmail('sessions')),
    tokens: (records) => insert(records, withoutEmail('tokens')),
    devices: (records) => insert(records, FIELDS.devices),
    limits: (records) => insert(records, FIELDS.limits),
    mails: (records) => {
      const rows = records.map((mail) => ({ ...mail, minute: minuteOf(mail) }));
      return insert(rows, [...FIELDS.mails, 'minute']);
    },
    events: (records) => {
      const toRow = ({ details, ...event }: Records['events']) => ({
        ...event,
        region,
        hour: Math.floor(event.at / HOUR_MS),
        details: JSON.stringify(details),
      });
      return insert(records.map(toRow), [...FIELDS.events, 'region', 'hour']);
    },
    messages: async (records) => {
      for (const message of records) {
        // An index is unique for each device in Cassandra, but among all devices in SQL.
        let { index } = message;
        while ((await query(database, 'select 1 from deviceCommands where `index` = ?', [index])).length > 0)
          index += 1;
        await insert([{ ...message, index }], FIELDS.messages);
      }
    },
    nodes: async (records) => {
      const ids = await readIds(database);
      for (const { service, node, capacity, closed: backoff, down: downed, revokedAt } of records) {
        const row = { service: ids.service(service), node, capacity, backoff, downed, available: 0, current_load: 0 };
        await insert([row]);
        const meta =
          'insert into node_meta (node_id, revoked_before) select id, ? from nodes where service = ? and node = ?';
        if (revokedAt > 0) await query(database, meta, [revokedAt, row.service, node]);
      }
    },
    users: async (records) => {
      const ids = await readIds(database);
      await insert(records.flatMap((user) => userRows(user, ids)));
    },
  };
}

async function readIds(database: Database) {
  const services = await database.selectFrom('services').select(['id', 'service']).execute();
  const nodes = await database.selectFrom('nodes').select(['id', 'service', 'node']).execute();
  const nodeIds = new Map(nodes.map(({ id, service, node }) => [`${service} ${node}`, id]));
  return {
    service: (name: string) => services.find(({ service }) => service === name)?.id,
    node: (service: number | undefined, node: string) => nodeIds.get(`${service} ${node}`) ?? 0,
  };
}

/** Returns a user's rows. For all but the current one, `created_at` only gives the order. */
function userRows(user: Records['users'], ids: Awaited<ReturnType<typeof readIds>>): readonly Row[] {
  const service = ids.service(user.service);
  const toRow = ({ uid, node, generation, keysChangedAt, clientState, leftAt }: Placement, createdAt: number) => ({
    uid,
    service,
    email: user.email,
    generation,
    client_state: clientState,
    created_at: createdAt,
    replaced_at: leftAt,
    nodeid: ids.node(service, node),
    keys_changed_at: keysChangedAt || null,
  });
  // An old client state needs a row, but its uid is no longer known. A negative uid never reaches a storage node.
  const states = user.oldClientStates.map((clientState, index) => {
    const uid = -(user.current.uid * CLIENT_STATES_MAX + index);
    return toRow({ uid, node: '', generation: 0n, keysChangedAt: 0n, clientState, leftAt: 0 }, index + 1);
  });
  return [...user.left.map((data) => toRow(data, 0)), ...states, toRow(user.current, user.placedAt)];
}
