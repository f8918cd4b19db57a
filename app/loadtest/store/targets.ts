/**
 * Opens an account store for load test seeding, and rejects a store that may hold real data. The store belongs
 * to a box (the single-host deployment) or to a dbwriter (the service that writes accounts).
 */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { MYSQL_STORE_FILE } from '../../box/data-folder/data-folder.ts';
import { OPERATORS_FILE, operatorsFileSchema } from '../../box/data-folder/operators-file.ts';
import { openBoxMysql } from '../../box/mysql/open.ts';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { isLoopback, withoutBrackets } from '../../platform/http/addresses.ts';
import { createLogger } from '../../platform/log/log.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import type { DbwriterConfig } from '../../services/dbwriter/config.ts';
import { readKeyring } from '../../services/dbwriter/keyring.ts';
import type { CassandraClient } from '../../storage/cassandra/client.ts';
import { connectCassandra } from '../../storage/cassandra/connect.ts';
import { connectMysql } from '../../storage/mysql/connect.ts';
import { storeOf } from '../../storage/settings.ts';
import { createCassandraTarget } from './cassandra-target.ts';
import { createMysqlTarget } from './mysql-target.ts';
import type { SeedTarget } from './seed.ts';
import { openSqliteTarget } from './sqlite-target.ts';

/** The SMTP port of a load test environment's mail sink, which captures email instead of delivering it. */
const MAIL_SINK_PORT = 2525;
/**
 * The Cassandra client's limit on concurrent requests. Cross-region requests may use a quarter of it, which is enough
 * for the largest batch at six writes per account.
 */
const REQUESTS_MAX = 8192;

/** A batch takes longer than a service's statement may. */
const MYSQL_BATCH_TIMEOUT = { MYSQL_REQUEST_MS_MAX: 60_000 };

type OpenedTarget = { readonly target: SeedTarget; readonly keyring: SealingKeyring };

/**
 * Opens a box's store if the box has an http URL on loopback. A production box always uses https, and a loopback URL
 * cannot have users on other hosts.
 */
export async function openBoxTarget(folder: string): Promise<OpenedTarget> {
  const databaseFile = resolve(folder, 'accounts.sqlite');
  const operatorsFile = resolve(folder, OPERATORS_FILE);
  const usesMysql = existsSync(resolve(folder, MYSQL_STORE_FILE));
  const missingFile = [...(usesMysql ? [] : [databaseFile]), operatorsFile].find((path) => !existsSync(path));
  if (missingFile !== undefined)
    throw new Error(`--data-dir: ${missingFile} is missing; start a box with SQLite or MySQL on this folder first`);
  const { accountsUrl } = await readJsonSecret(`file:${operatorsFile}`, operatorsFileSchema);
  const { protocol, hostname } = new URL(accountsUrl);
  if (protocol !== 'http:' || !isLoopback(withoutBrackets(hostname)))
    throw realDataError(`the box's URL is ${accountsUrl}`, 'a box with an http URL on loopback');
  const { keyring } = await readKeyring(`file:${resolve(folder, 'secrets/sealing-keyring.json')}`);
  if (!usesMysql) return { keyring, target: openSqliteTarget(databaseFile) };
  const { connection, close } = await openBoxMysql(resolve(folder));
  return { keyring, target: createMysqlTarget(connection, close) };
}

/**
 * Opens a dbwriter's store if the dbwriter sends email to a mail sink. This excludes environments with real data,
 * because the rules in `regions/` require them to use SES.
 */
export async function openDbwriterTarget(config: DbwriterConfig): Promise<OpenedTarget> {
  const { DBWRITER_MAIL_TRANSPORT: transport, DBWRITER_SMTP_PORT: port } = config;
  const usesTlsOrLogin =
    config.DBWRITER_SMTP_TLS || config.DBWRITER_SMTP_TLS_FIRST || config.DBWRITER_SMTP_LOGIN_SECRET;
  if (transport !== 'smtp' || port !== MAIL_SINK_PORT || usesTlsOrLogin)
    throw realDataError(
      'its dbwriter sends real email',
      `an environment with a mail sink (SMTP port ${MAIL_SINK_PORT}, no TLS or login)`,
    );
  const { keyring } = await readKeyring(config.DBWRITER_SEALING_KEYRING_SECRET);
  const settings = storeOf('DBWRITER', config);
  if (settings.STORE === 'mysql')
    return {
      keyring,
      target: createMysqlTarget(await connectMysql({ ...settings, ...MYSQL_BATCH_TIMEOUT }, { readOnly: false })),
    };
  return { keyring, target: createCassandraTarget(await openCassandra(config)) };
}

/** Connects with the dbwriter's Cassandra role. Logs go to stderr, because stdout carries the results. */
export async function openCassandra(config: DbwriterConfig): Promise<CassandraClient> {
  const settings = storeOf('DBWRITER', config);
  if (settings.STORE !== 'cassandra')
    throw new Error(
      `DBWRITER_STORE: got ${settings.STORE}, allowed: cassandra, or mysql for seed; seed a box with --data-dir`,
    );
  const log = createLogger({ service: 'loadtest-store', level: 'warn', write: (line) => process.stderr.write(line) });
  return (
    await connectCassandra({ settings: { ...settings, CASSANDRA_REQUESTS_MAX: REQUESTS_MAX }, now: Date.now, log })
  ).client;
}

function realDataError(reason: string, allowed: string): Error {
  return new Error(`refusing to seed a store that may keep real data: ${reason}; use ${allowed}`);
}
