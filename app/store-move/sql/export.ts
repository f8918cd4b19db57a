/** Reads the records of a SQLite or MySQL store. Both dialects accept backticks around names. */

import { CompiledQuery } from 'kysely';
import type { SqlConnection } from '../../storage/sql/dialect/dialect.ts';
import type { Database } from '../../storage/sql/schema.ts';
import type { ExportPort, Page } from '../ports.ts';
import { canonicalUser, KINDS, type Kind, type Placement, portableCursor, type Records } from '../records.ts';

export type Row = Record<string, unknown>;

export async function query<Result = Row>(database: Database, text: string, values: unknown[] = []): Promise<Result[]> {
  return (await database.executeQuery<Result>(CompiledQuery.raw(text, values))).rows;
}

/** Returns the main table of a kind. @param accounts the name of the accounts table, which a closed SQLite store changes. */
export function tableOf(kind: Kind, accounts: string): string {
  const renamed: Partial<Record<Kind, string>> = { accounts, tokens: 'oneTimeTokens', messages: 'deviceCommands' };
  return renamed[kind] ?? kind;
}

/** A scan of the table `t` by its primary key. */
interface Scan {
  readonly key: readonly [string] | readonly [string, string];
  readonly columns?: string;
  readonly joins?: string;
  /** Selected instead of filtered, so that the query planner cannot prefer another index and sort for each page. */
  readonly isLive?: string;
  /** Returns the fields that need conversion. */
  readonly convert?: (row: Row) => Row;
}

function scans(accounts: string): Readonly<Record<Exclude<Kind, 'users'>, Scan>> {
  const credentials: Scan = {
    key: ['storedId'],
    columns: 't.*, a.normalizedEmail',
    joins: `left join ${accounts} a on a.uid = t.uid`,
    isLive: 't.deadAt is null and a.deadAt is null and t.generation = a.generation',
  };
  return {
    nodes: {
      key: ['id'],
      columns: 't.id, t.node, t.capacity, t.backoff, t.downed, s.service, coalesce(m.revoked_before, 0) as revokedAt',
      joins: 'join services s on s.id = t.service left join node_meta m on m.node_id = t.id',
      convert: ({ backoff, downed }) => ({ closed: backoff !== 0, down: downed !== 0 }),
    },
    accounts: { key: ['uid'], isLive: 't.deadAt is null', convert: ({ verified }) => ({ verified: verified === 1 }) },
    sessions: {
      ...credentials,
      convert: ({ lineage, origin }) => ({ lineage: lineage ?? undefined, origin: origin ?? undefined }),
    },
    tokens: credentials,
    devices: {
      key: ['uid', 'id'],
      columns: 't.*, s.lastAccessAt',
      joins: `left join sessions s on s.storedId = t.sessionStoredId left join ${accounts} a on a.uid = t.uid`,
      isLive: 's.deadAt is null and s.deviceId = t.id and a.deadAt is null and s.generation = a.generation',
    },
    messages: { key: ['index'] },
    mails: { key: ['uid', 'kind'], isLive: "t.sealed != ''" },
    limits: { key: ['limitKey'] },
    events: {
      key: ['rowid'],
      columns: 't.rowid as rowid, t.kind, t.uid, t.at, t.details',
      joins: "left join feedReaders r on r.region = t.region and r.reader = 'services'",
      isLive: 'coalesce(t.`cursor` > r.`cursor`, 1)',
      convert: ({ rowid, at, details }) => ({
        cursor: portableCursor(Number(at), String(rowid).padStart(16, '0')),
        details: JSON.parse(String(details)),
      }),
    },
  };
}

export function createSqlExport(
  { database, prepareAll }: SqlConnection,
  accountsTable: () => string,
): Omit<ExportPort, 'sequences'> {
  // SQLite frees a statement only at garbage collection, so preparing one for each page would accumulate memory.
  const statements = new Map<string, (parameters: readonly string[]) => Promise<readonly Row[]>>();
  return {
    read: async <K extends Kind>(kind: K, after: string | undefined, rowsMax: number) => {
      if (kind === 'users') return (await readUsers(database, after, rowsMax)) as Page<K>;
      const scan = scans(accountsTable())[kind as Exclude<Kind, 'users'>];
      const { key, columns = 't.*', joins = '', isLive = '1', convert } = scan;
      const order = key.map((name) => `t.\`${name}\``);
      const last: string[] = JSON.parse(after ?? '[]');
      // MySQL uses no index for a tuple comparison alone.
      const where = `where ${order[0]} >= ? and (${order}) > (${order.map(() => '?')})`;
      const select = CompiledQuery.raw(
        `select ${columns}, (${isLive}) as isLive from ${tableOf(kind, accountsTable())} t ${joins}
          ${after === undefined ? '' : where} order by ${order} limit ${rowsMax}`,
      ) as CompiledQuery<Row>;
      const statement = statements.getOrInsertComputed(select.sql, () => prepareAll(select));
      const rows = await statement([...last.slice(0, 1), ...last]);
      const records: unknown = rows.filter((row) => row['isLive']).map((row) => Object.assign(row, convert?.(row)));
      const next = rows.length < rowsMax ? undefined : JSON.stringify(key.map((name) => String(rows.at(-1)?.[name])));
      return { records: records as Records[K][], rows: rows.length, next };
    },
    estimateRows: async () => {
      const counts = KINDS.map((kind) => `(select count(*) from ${tableOf(kind, accountsTable())})`);
      return Number((await query(database, `select ${counts.join(' + ')} as total`))[0]?.['total']);
    },
  };
}

type UserRow = Pick<Placement, 'uid' | 'node' | 'clientState' | 'leftAt'> &
  Record<'service' | 'email' | 'generation' | 'keysChangedAt', string> & { placedAt: number };

/** SQL has a row for each past assignment. A page holds all rows of its users. */
async function readUsers(database: Database, after: string | undefined, rowsMax: number): Promise<Page<'users'>> {
  const [last] = await query<{ email: string | null; total: number }>(
    database,
    `select max(email) as email, count(*) as total
      from (select email from users where email > ? order by email limit ${rowsMax}) page`,
    [after ?? ''],
  );
  if (!last?.email) return { records: [], rows: 0, next: undefined };
  const rows = await query<UserRow>(
    database,
    `select s.service, u.email, u.uid, coalesce(n.node, '') as node, u.client_state as clientState,
        cast(u.generation as char) as generation, cast(coalesce(u.keys_changed_at, 0) as char) as keysChangedAt,
        u.created_at as placedAt, u.replaced_at as leftAt
      from users u left join services s on s.id = u.service left join nodes n on n.id = u.nodeid
      where u.email > ? and u.email <= ?`,
    [after ?? '', last.email],
  );
  const users = Map.groupBy(rows, ({ service, email }) => `${service} ${email}`);
  const next = last.total < rowsMax ? undefined : last.email;
  return { records: [...users.values()].map(toUser), rows: rows.length, next };
}

function toUser(rows: readonly UserRow[]): Records['users'] {
  const history = rows
    .map((row) => ({ ...row, generation: BigInt(row.generation), keysChangedAt: BigInt(row.keysChangedAt) }))
    .sort((one, other) => one.placedAt - other.placedAt || one.uid - other.uid);
  // As for token servers, the current row is the newest one with the highest generation.
  const current = history.reduce((best, row) => (row.generation >= best.generation ? row : best));
  const { service, email, placedAt } = current;
  const left = history.filter(({ leftAt }) => leftAt !== null);
  const oldClientStates = history.map(({ clientState }) => clientState);
  return canonicalUser({ service, email, placedAt, current, left, oldClientStates });
}
