/** Creates the MySQL users of the services, with the least privileges that each needs. */

import { hash, randomBytes } from 'node:crypto';
import { sql } from 'kysely';
import type { Database } from '../sql/schema.ts';
import type { MysqlLogin } from './login.ts';

export const MYSQL_ROLES = ['webhead', 'tokenserver', 'dbwriter'] as const;
export type MysqlRole = (typeof MYSQL_ROLES)[number];

const COMMON_TABLES = ['migrations', 'counters', 'dynamic_settings', 'replication'];
const ACCOUNT_TABLES = ['accounts', 'sessions', 'oneTimeTokens', 'devices', 'deviceCommands', 'mails'];
const ASSIGNMENT_TABLES = ['services', 'nodes', 'node_meta', 'users'];
const WRITTEN_TABLES = [
  ...ACCOUNT_TABLES,
  ...ASSIGNMENT_TABLES,
  'limits',
  'events',
  'feedReaders',
  'locks',
  'counters',
  'replication',
];

/** Tables by their privileges. */
type Grants = Readonly<Record<string, readonly string[]>>;

const GRANTS: Readonly<Record<MysqlRole, Grants>> = {
  webhead: { select: [...COMMON_TABLES, ...ACCOUNT_TABLES] },
  // Two columns of `sessions` would do, but the schema check at a service's start needs all columns of a table or none.
  tokenserver: { select: [...COMMON_TABLES, ...ASSIGNMENT_TABLES, 'sessions'] },
  dbwriter: { select: COMMON_TABLES, 'select, insert, update, delete': WRITTEN_TABLES },
};

/** Names a role's user on a server outside AWS, and generates its password. */
export function generateLogin(database: string, role: MysqlRole | 'syncstorage'): MysqlLogin {
  return {
    // Several deployments may share a server, and a user name is too short to hold the database's name.
    username: `picl_${hash('sha256', database).slice(0, 8)}_${role}`,
    // The suffix satisfies the validate_password component.
    password: `${randomBytes(14).toString('hex')}-Aa1`,
  };
}

/** Creates a role's user or sets its password, and grants its privileges. The schema must be current. Idempotent. */
export function ensureRole(database: Database, role: MysqlRole, login: MysqlLogin): Promise<void> {
  return ensureUser(database, login, GRANTS[role]);
}

/** The same for any user. */
export async function ensureUser(
  database: Database,
  { username, password }: MysqlLogin,
  grants: Grants,
): Promise<void> {
  await sql`create user if not exists ${username} identified by ${password} require ssl`.execute(database);
  // A server with a password history would refuse to set the current password again.
  await sql`alter user ${username} password history 0 password reuse interval 0 day`.execute(database);
  await sql`alter user ${username} identified by ${password}`.execute(database);
  for (const [privileges, tables] of Object.entries(grants))
    for (const table of tables)
      await sql`grant ${sql.raw(privileges)} on ${sql.table(table)} to ${username}`.execute(database);
}
