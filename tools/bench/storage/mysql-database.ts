/** Creates a temporary MySQL database for a service in a benchmark. */

import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sql } from 'kysely';
import { explain } from '../../../app/platform/text/explain.ts';
import { setUpRecordsDatabase } from '../../../app/services/syncstorage/mysql/schema.ts';
import { connectAsOperator, type MysqlSettings } from '../../../app/storage/mysql/connect.ts';
import type { MysqlLogin } from '../../../app/storage/mysql/login.ts';
import { COLLATION } from '../../../app/storage/mysql/server-check.ts';
import { MYSQL_DEFAULTS } from '../../../app/storage/settings.ts';
import type { Database } from '../../../app/storage/sql/schema.ts';
import { startMysqlServer } from '../../mysql/server.ts';
import type { Workbench } from '../workbench.ts';

const SERVER_VARIABLES = {
  // The baseline's connections get the isolation level that the store sets for its own.
  transaction_isolation: 'READ-COMMITTED',
  // With the small defaults of a test server, uploads would mostly wait for page flushes.
  innodb_buffer_pool_size: '1G',
  innodb_redo_log_capacity: '512M',
};

export interface MysqlAdmin {
  /** The URL of any database on the server. */
  readonly url: string;
  readonly login: MysqlLogin;
}

/**
 * Creates a database and a user, and drops both after the benchmark.
 * @param server by default, one that the benchmark starts
 * @param setUp creates the tables and the user; by default, those of the Sync storage service
 */
export async function createDatabase(
  bench: Workbench,
  server?: MysqlAdmin,
  setUp: (database: Database, login: MysqlLogin) => Promise<unknown> = setUpRecordsDatabase,
): Promise<MysqlSettings> {
  const admin = server ?? (await bench.shared(startServer));
  const name = `picl_bench_${randomBytes(6).toString('hex')}`;
  const url = new URL(`/${name}`, admin.url).href;
  const onServer = connectAsOperator(admin.url, admin.login);
  const onDatabase = connectAsOperator(url, admin.login);
  bench.addCleanup(() => Promise.all([onServer.close(), onDatabase.close()]));
  await sql`create database ${sql.id(name)} collate ${sql.raw(COLLATION)}`.execute(onServer.database);
  bench.addCleanup(async () => {
    try {
      await sql`drop user if exists ${name}`.execute(onServer.database);
      await sql`drop database ${sql.id(name)}`.execute(onServer.database);
    } catch (error) {
      console.error(`the database ${name} was not dropped: ${explain(error)}`);
    }
  });
  const login = { ...admin.login, username: name, password: randomBytes(16).toString('hex') };
  await setUp(onDatabase.database, login);
  const secretFile = join(bench.folder, `${name}.json`);
  await writeFile(secretFile, JSON.stringify(login), { mode: 0o600 });
  return { STORE: 'mysql', MYSQL_URL: url, MYSQL_ROLE_SECRET: `file:${secretFile}`, ...MYSQL_DEFAULTS };
}

export async function startServer(bench: Workbench): Promise<MysqlAdmin & { readonly pid: number }> {
  const server = await startMysqlServer({ parent: bench.folder, migrate: false, variables: SERVER_VARIABLES });
  bench.addCleanup(server.stop);
  return { url: server.url, login: server.logins.operator, pid: server.pid() ?? 0 };
}
