/** Runs `picl-idp cluster init`, `cluster migrate` and `keys renew --passwords` on Aurora. All are safe to repeat. */

import { sql } from 'kysely';
import type { Output } from '../../../app/cli/options.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import type { MysqlError } from '../../../app/storage/mysql/errors.ts';
import { mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import { assertNoMove, migrateMysql, pendingMysqlMigrations } from '../../../app/storage/mysql/migrate.ts';
import { ensureRole, MYSQL_ROLES } from '../../../app/storage/mysql/roles.ts';
import { COLLATION } from '../../../app/storage/mysql/server-check.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { MYSQL_DATABASE } from '../../../lib/names.ts';
import type { Environment } from '../../../regions/schema.ts';
import { declaredSecrets } from '../../keys/declared-secrets.ts';
import { areInSync, waitForReplicasAndPrint } from '../../keys/replicas.ts';
import { openSecretStore } from '../../keys/secret-store.ts';
import { type AuroraAccess, type AuroraWriter, openAurora, reachWriter } from './access.ts';
import { renewAuroraLogin } from './login.ts';

/** A migration may rebuild a large table. */
const STATEMENT_TIMEOUT_MS = 15 * 60_000;

interface SetupOptions {
  readonly json: boolean;
  readonly dryRun?: boolean;
}

export class NotInitialized extends Error {
  override readonly name = 'NotInitialized';
}

/** Connects as the operator. @throws NotInitialized, or an Error that names the endpoint. */
export async function logInToWriter(
  { name, url, login }: AuroraWriter,
  cleanup: AsyncDisposableStack,
): Promise<SqlConnection> {
  const connection = connectAsOperator(url, login, STATEMENT_TIMEOUT_MS);
  cleanup.defer(connection.close);
  await sql`select 1`.execute(connection.database).catch((cause: MysqlError) => {
    if (cause.code === 'ER_BAD_DB_ERROR')
      throw new NotInitialized(`${name} is not initialized: run picl-idp cluster init ENV --store mysql`);
    throw new Error(`cannot connect to ${name} at ${login.serverName}`, { cause });
  });
  return connection;
}

/** Creates the database if it is missing, migrates it, and gives each service's user its password and privileges. */
export async function setUpAndPrint(
  environment: Environment,
  { json, dryRun = false }: SetupOptions,
  output: Output,
): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const access = await openAurora(environment, cleanup);
  const writer = await reachWriter(access);
  if (!dryRun) {
    const { database } = await logInToWriter(
      { ...writer, url: new URL('/information_schema', writer.url).href },
      cleanup,
    );
    await sql
      .raw(`create database if not exists ${MYSQL_DATABASE} character set utf8mb4 collate ${COLLATION}`)
      .execute(database);
  }
  const connection = await logInToWriter(writer, cleanup);
  const steps = dryRun ? await pendingMysqlMigrations(connection.database) : await migrateMysql(connection.database);
  if (!dryRun) await applyLogins(access, connection);
  const { name } = environment;
  const summary = steps.length === 0 ? 'the schema is current' : `${dryRun ? 'would run' : 'ran'} ${steps.join(', ')}`;
  const result = { environment: name, writer: writer.region, dryRun, steps };
  output.log(json ? JSON.stringify(result) : `${name}: ${summary}; the MySQL writer is in ${writer.region}`);
}

async function applyLogins(access: AuroraAccess, { database }: SqlConnection): Promise<void> {
  // Granting would reopen a store that a move or restore has closed.
  await assertNoMove(database);
  for (const role of MYSQL_ROLES) await ensureRole(database, role, await access.login(role));
}

/** Replaces the services' passwords, and adds missing RDS root certificates to all logins. Services need no restart. */
export async function renewLoginsAndPrint(
  environment: Environment,
  { json, dryRun = false }: SetupOptions,
  output: Output,
): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const access = await openAurora(environment, cleanup);
  const connection = await logInToWriter(await reachWriter(access), cleanup);
  if (!dryRun) {
    const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
    const secrets = declaredSecrets(environment).filter(({ kind }) => kind === 'mysql-role');
    const applyOnceReplicated = async () => {
      if (!areInSync(await waitForReplicasAndPrint(secrets, { store, json, output })))
        throw new Error('MySQL keeps its passwords until all regions have the same secrets');
      await applyLogins(access, connection);
    };
    // Services fall back only to a secret's previous version, so an interrupted rotation must be completed first.
    await applyOnceReplicated();
    for (const secret of secrets) {
      await store.replace(secret, await renewAuroraLogin(secret, await store.read(secret, mysqlLoginSchema)));
    }
    await applyOnceReplicated();
  }
  const text = `${environment.name}: ${dryRun ? 'would replace' : 'replaced'} the MySQL passwords of ${MYSQL_ROLES.join(', ')}`;
  output.log(json ? JSON.stringify({ environment: environment.name, dryRun, roles: MYSQL_ROLES }) : text);
}
