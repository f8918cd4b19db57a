/** Rejects a MySQL server or database on which the store would return wrong results. */

import { sql } from 'kysely';
import type { Database } from '../sql/schema.ts';

/** MySQL's default collation treats `josé` and `jose` as equal, and `utf8mb4_bin` ignores trailing spaces. */
export const COLLATION = 'utf8mb4_0900_bin';

export const BINLOG_FIX = "Run: SET PERSIST binlog_format = 'ROW'";

/** MySQL refuses a longer statement, and turns a longer computed value into NULL. */
const ACCOUNTS_PACKET_BYTES_MIN = 1_048_576;

/** The server or database is configured wrongly. The message lists each problem with its fix. */
export class MysqlUnsupported extends Error {
  override readonly name = 'MysqlUnsupported';
}

interface ServerFacts {
  readonly version: string;
  readonly name: string;
  readonly collation: string;
  readonly sqlMode: string;
  /** Null if the binary log is off. */
  readonly binlogFormat?: string | null;
  readonly packetBytes?: number;
  /** The tables that have a column with another collation, separated by commas. */
  readonly otherTables: string | null;
}

/** @throws MysqlUnsupported */
export async function assertSupportedServer(
  database: Database,
  packetBytesMin = ACCOUNTS_PACKET_BYTES_MIN,
): Promise<void> {
  const { rows } = await sql<ServerFacts>`select version() as version, schema_name as name,
      default_collation_name as collation, @@global.sql_mode as sqlMode,
      if(@@log_bin, @@global.binlog_format, null) as binlogFormat, @@global.max_allowed_packet as packetBytes,
      (select group_concat(distinct table_name) from information_schema.columns
        where table_schema = database() and collation_name != ${COLLATION}) as otherTables
    from information_schema.schemata where schema_name = database()`.execute(database);
  const problems = rows.flatMap((facts) => serverProblems(facts, packetBytesMin));
  if (problems.length > 0) throw new MysqlUnsupported(problems.join('\n'));
}

export function serverProblems(facts: ServerFacts, packetBytesMin = ACCOUNTS_PACKET_BYTES_MIN): readonly string[] {
  const { version, name, collation, sqlMode, binlogFormat, packetBytes, otherTables } = facts;
  if (!version.startsWith('8.4.')) return [`MySQL version: got ${version}, allowed: 8.4. Use a MySQL 8.4 server`];
  const problems: string[] = [];
  const characterSet = `CHARACTER SET utf8mb4 COLLATE ${COLLATION}`;
  if (collation !== COLLATION)
    problems.push(
      `collation of database ${name}: got ${collation}, allowed: ${COLLATION}. Run: ALTER DATABASE \`${name}\` ${characterSet}`,
    );
  for (const table of otherTables?.split(',') ?? [])
    problems.push(
      `table ${table} has a collation other than ${COLLATION}. If it belongs to picl-idp, run: ALTER TABLE \`${table}\` CONVERT TO ${characterSet}`,
    );
  // Our sessions set their own mode. The server's mode applies to imports and manual repairs, which would truncate values.
  if (!/\bSTRICT_(?:TRANS|ALL)_TABLES\b/.test(sqlMode) || sqlMode.includes('NO_BACKSLASH_ESCAPES'))
    problems.push(
      `sql_mode: got '${sqlMode}', allowed: a strict mode without NO_BACKSLASH_ESCAPES. Run: SET PERSIST sql_mode = 'TRADITIONAL'`,
    );
  // InnoDB cannot log statements under READ COMMITTED, and so refuses every write.
  if (binlogFormat === 'STATEMENT') problems.push(`binlog_format: got STATEMENT, allowed: ROW or MIXED. ${BINLOG_FIX}`);
  if (packetBytes !== undefined && packetBytes < packetBytesMin)
    problems.push(
      `max_allowed_packet: got ${packetBytes}, allowed: ${packetBytesMin} or more. Run: SET PERSIST max_allowed_packet = ${packetBytesMin}`,
    );
  return problems;
}
