/** Runs `picl-idp cluster init`, `cluster migrate` and `keys renew --passwords` on Aurora. All are safe to repeat. */

import { sql } from 'kysely';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import type { MysqlFile } from '../../../app/storage/mysql/connection-file.ts';
import type { MysqlError } from '../../../app/storage/mysql/errors.ts';
import { mysqlLoginSchema, parseMysqlUrl } from '../../../app/storage/mysql/login.ts';
import { assertNoMove, migrateMysql, pendingMysqlMigrations } from '../../../app/storage/mysql/migrate.ts';
import { ensureRole, MYSQL_ROLES } from '../../../app/storage/mysql/roles.ts';
import { COLLATION } from '../../../app/storage/mysql/server-check.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import type { Environment } from '../../../regions/schema.ts';
import { type DeclaredSecret, declaredSecrets } from '../../aws/secrets/declared-secrets.ts';
import { renewAuroraLogin } from '../../aws/secrets/mysql-login.ts';
import { areInSync, waitForReplicasAndPrint } from '../../aws/secrets/replicas.ts';
import { openSecretStore } from '../../aws/secrets/secret-store.ts';
import { type AuroraAccess, openAurora, reachWriter } from './access.ts';

/** A migration may rebuild a large table. */
const STATEMENT_TIMEOUT_MS = 15 * 60_000;

export interface SetupOptions {
  readonly json: boolean;
  readonly dryRun?: boolean;
}

export interface WriterEndpoint extends MysqlFile {
  /** Identifies the database in messages. */
  readonly name: string;
  /** The command that creates the database. @default that of the accounts database */
  readonly initCommand?: string;
}

export class NotInitialized extends Error {
  override readonly name = 'NotInitialized';
}

/** Connects as the operator. @throws NotInitialized, or an Error that names the endpoint. */
export async function logInToWriter(
  { name, url, login, initCommand = 'npx picl-idp cluster init ENV --store mysql' }: WriterEndpoint,
  cleanup: AsyncDisposableStack,
): Promise<SqlConnection> {
  const connection = connectAsOperator(url, login, STATEMENT_TIMEOUT_MS);
  cleanup.defer(connection.close);
  await sql`select 1`.execute(connection.database).catch((cause: MysqlError) => {
    if (cause.code === 'ER_BAD_DB_ERROR') throw new NotInitialized(`${name} is not initialized: run ${initCommand}`);
    throw new Error(`cannot connect to ${name} at ${login.serverName}`, { cause });
  });
  return connection;
}

/** Creates the database in the writer's URL, if it is missing. */
export async function createDatabase(writer: WriterEndpoint, cleanup: AsyncDisposableStack): Promise<void> {
  const server = await logInToWriter({ ...writer, url: new URL('/information_schema', writer.url).href }, cleanup);
  const { database } = parseMysqlUrl(writer.url);
  await sql
    .raw(`create database if not exists ${database} character set utf8mb4 collate ${COLLATION}`)
    .execute(server.database);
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
  if (!dryRun) await createDatabase(writer, cleanup);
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
  const secrets = declaredSecrets(environment).filter(({ kind }) => kind === 'mysql-role');
  if (!dryRun) await rotatePasswords(secrets, () => applyLogins(access, connection), { json, output });
  const text = `${environment.name}: ${dryRun ? 'would replace' : 'replaced'} the MySQL passwords of ${MYSQL_ROLES.join(', ')}`;
  output.log(json ? JSON.stringify({ environment: environment.name, dryRun, roles: MYSQL_ROLES }) : text);
}

/** @param apply gives MySQL the passwords that the secrets currently hold. */
export async function rotatePasswords(
  secrets: readonly DeclaredSecret[],
  apply: () => Promise<void>,
  { json, output }: { readonly json: boolean; readonly output: Output },
): Promise<void> {
  using cleanup = new DisposableStack();
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  const applyOnceReplicated = async () => {
    if (!areInSync(await waitForReplicasAndPrint(secrets, { store, json, output })))
      throw new Error('MySQL keeps its passwords until all regions have the same secrets');
    await apply();
  };
  // Services fall back only to a secret's previous version, so an interrupted rotation must be completed first.
  await applyOnceReplicated();
  for (const secret of secrets)
    await store.replace(secret, await renewAuroraLogin(secret, await store.read(secret, mysqlLoginSchema)));
  await applyOnceReplicated();
}
