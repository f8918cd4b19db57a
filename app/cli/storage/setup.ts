/** Runs `picl-idp storage setup`. Every step is safe to repeat. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { sql } from 'kysely';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import type { Output } from '../../platform/terminal/output.ts';
import { setUpRecordsDatabase } from '../../services/syncstorage/mysql/schema.ts';
import { logInToMysql, type MysqlFile, readMysqlFile } from '../../storage/mysql/connection-file.ts';
import { ERRNO, hasErrno } from '../../storage/mysql/errors.ts';
import { withFix } from '../../storage/mysql/fixes.ts';
import { type MysqlLogin, mysqlLoginSchema, parseMysqlUrl } from '../../storage/mysql/login.ts';
import { generateLogin } from '../../storage/mysql/roles.ts';
import { COLLATION } from '../../storage/mysql/server-check.ts';
import type { SqlConnection } from '../../storage/sql/dialect/dialect.ts';

/** A migration may index the row of every user. */
const STATEMENT_TIMEOUT_MS = 600_000;

interface SetupOptions {
  readonly mysql: string;
  readonly roleSecret: string;
  readonly json: boolean;
}

export async function setUpStorage({ mysql, roleSecret, json }: SetupOptions, output: Output): Promise<void> {
  const admin = await readMysqlFile(mysql);
  const file = resolve(roleSecret.replace(/^file:/, ''));
  const steps = await setUpDatabase(admin, file).catch((error: unknown) => Promise.reject(withFix(error)));
  const settings = { SYNCSTORAGE_MYSQL_URL: admin.url, SYNCSTORAGE_MYSQL_ROLE_SECRET: `file:${file}` };
  if (json) return output.log(JSON.stringify({ steps, settings }));
  output.log(`${steps.length === 0 ? 'The schema is current' : `Ran ${steps.join(', ')}`}. Give each instance:`);
  for (const [name, value] of Object.entries(settings)) output.log(`  ${name}=${value}`);
}

async function setUpDatabase(admin: MysqlFile, loginFile: string): Promise<readonly string[]> {
  await using cleanup = new AsyncDisposableStack();
  const { database } = cleanup.adopt(await openOrCreate(admin), ({ close }) => close());
  return await setUpRecordsDatabase(database, await readOrCreateLogin(admin, loginFile));
}

async function openOrCreate(admin: MysqlFile): Promise<SqlConnection> {
  try {
    return await logInToMysql(admin, STATEMENT_TIMEOUT_MS);
  } catch (error) {
    if (!hasErrno((error as Error).cause, ERRNO.noSuchDatabase)) throw error;
  }
  const server = await logInToMysql({ ...admin, url: new URL('/information_schema', admin.url).href });
  const name = sql.id(parseMysqlUrl(admin.url).database);
  await sql`create database if not exists ${name} collate ${sql.raw(COLLATION)}`
    .execute(server.database)
    .finally(server.close);
  return logInToMysql(admin, STATEMENT_TIMEOUT_MS);
}

async function readOrCreateLogin({ url, login }: MysqlFile, file: string): Promise<MysqlLogin> {
  if (!existsSync(file)) {
    const generated = { ...login, ...generateLogin(parseMysqlUrl(url).database, 'syncstorage') };
    await writeSecretFile(file, JSON.stringify(generated), { replace: false });
  }
  return readJsonSecret(`file:${file}`, mysqlLoginSchema);
}
