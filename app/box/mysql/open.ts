/** Opens the MySQL database of a box (the single-host deployment), for the box itself and for operator commands. */

import { randomBytes } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { createCa, createNodeCertificate } from '../../platform/certificates/certificates.ts';
import { createLogger, type Log } from '../../platform/log/log.ts';
import { startChild } from '../../platform/process/child.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import { connectAsOperator } from '../../storage/mysql/connect.ts';
import { logInToMysql, type MysqlFile, readMysqlFile } from '../../storage/mysql/connection-file.ts';
import { mysqlLoginSchema, mysqlUrl } from '../../storage/mysql/login.ts';
import type { SqlConnection } from '../../storage/sql/dialect/dialect.ts';
import { LockHeld, lockForWriting } from '../../storage/sql/dialect/sqlite.ts';
import { MYSQL_STORE_FILE, makePrivate } from '../data-folder/data-folder.ts';
import { readOrCreateSecret } from '../data-folder/folder-secrets.ts';
import { LOOPBACK } from '../network/listening.ts';
import { findPorts } from '../network/ports.ts';
import {
  DatabaseUnavailable,
  STOP_TIMEOUT_MS,
  startDatabase,
  stopLeftoverDatabase,
} from '../processes/database-process.ts';
import { LOCAL_DATABASE, prepareLocalServer, waitForServer } from './local-server.ts';

const storeFileSchema = z.object({ url: mysqlUrl, login: mysqlLoginSchema, mysqld: z.string().optional() });

export interface BoxMysql extends MysqlFile {
  /** Set if the server is the box's own. */
  readonly mysqld?: string | undefined;
  /** Uses `login`, which may change the schema. */
  readonly connection: SqlConnection;
  /** Also stops the local server, if it was started for this connection. */
  close(): Promise<void>;
}

interface OpenOptions {
  /** The connection file of an existing server. */
  readonly file?: string | undefined;
  /** Runs the folder's local server with this binary, and creates its database if there is none. */
  readonly mysqld?: string | undefined;
  readonly log?: Log;
}

/**
 * Without options, connects to the database that the box last used, and starts its local server if the box is stopped.
 * Does not check or migrate the database.
 * @param folder the absolute path of the data folder.
 */
export async function openBoxMysql(folder: string, { file, mysqld, log }: OpenOptions = {}): Promise<BoxMysql> {
  if (file !== undefined) return connect(await readMysqlFile(file));
  if (mysqld !== undefined) return startLocalServer(join(folder, 'mysql'), mysqld, log);
  const storeFile = join(folder, MYSQL_STORE_FILE);
  if (!existsSync(storeFile)) throw new Error(`no box has run on ${folder} with MySQL: pass --mysql FILE`);
  const recorded = await readJsonSecret(`file:${storeFile}`, storeFileSchema);
  // Under sudo, never run a program that the service's user could have chosen.
  if (recorded.mysqld === undefined || statSync(storeFile).uid !== process.geteuid?.()) return connect(recorded);
  return startLocalServer(dirname(storeFile), recorded.mysqld, log).catch((error: Error) => {
    if (error.cause instanceof LockHeld) return connect(recorded);
    throw error;
  });
}

/** Records that the folder's accounts are in this database. The box refuses other stores until the file is deleted. */
export async function writeStoreFile(
  folder: string,
  { url, login, mysqld }: Pick<BoxMysql, 'url' | 'login' | 'mysqld'>,
): Promise<void> {
  await makePrivate(join(folder, 'mysql'));
  await writeSecretFile(join(folder, MYSQL_STORE_FILE), JSON.stringify({ url, login, mysqld }), { replace: true });
}

async function connect(server: MysqlFile): Promise<BoxMysql> {
  const connection = await logInToMysql(server);
  return { ...server, connection, close: connection.close };
}

async function startLocalServer(
  folder: string,
  mysqld: string,
  log = createLogger({ service: 'box', write: () => undefined }),
): Promise<BoxMysql> {
  await using cleanup = new AsyncDisposableStack();
  await makePrivate(folder);
  try {
    cleanup.defer(lockForWriting(join(folder, 'server')));
  } catch (cause) {
    throw new DatabaseUnavailable(`${folder} cannot be locked: is another command using its MySQL server?`, { cause });
  }
  for (const name of ['data.new', 'data']) await stopLeftoverDatabase(`--datadir=${join(folder, name)}`);
  const adminFile = join(folder, 'operator.json');
  if (!existsSync(join(folder, 'data')))
    await readOrCreateSecret(adminFile, () => ({ username: 'operator', password: randomBytes(16).toString('hex') }));
  // The CA and the certificate are new at each start, so that they never expire.
  const ca = await createCa('picl-idp box MySQL', Date.now());
  const certificate = await createNodeCertificate(ca, { address: LOOPBACK, domainNames: ['localhost'] }, Date.now());
  const login = { ...(await readJsonSecret(`file:${adminFile}`, mysqlLoginSchema)), authorityPem: ca.certificatePem };
  const { port } = await findPorts({ port: 0 });
  const url = `mysql://${LOOPBACK}:${port}/${LOCAL_DATABASE}`;
  log.info('starting a local MySQL server');
  const command = await prepareLocalServer({ mysqld, folder, port, certificate, admin: login });
  const exit = new AbortController();
  let isReady = false;
  let lastOutput = '';
  const onOutput = (chunk: Buffer) => {
    lastOutput = String(chunk).trim();
    log.info({ process: 'mysql' }, lastOutput);
  };
  const { stop } = startChild({
    name: 'mysql',
    start: () => startDatabase(command, (stream) => stream.on('data', onOutput)),
    log,
    isFatalExit: () => !isReady,
    onFatalExit: () => exit.abort(new DatabaseUnavailable(`${mysqld} exited during startup: ${lastOutput}`)),
    stopTimeoutMs: STOP_TIMEOUT_MS,
  });
  cleanup.defer(stop);
  const connection = connectAsOperator(url, login);
  cleanup.defer(connection.close);
  await waitForServer(connection.database, exit.signal);
  isReady = true;
  const resources = cleanup.move();
  return { url, login, mysqld, connection, close: () => resources.disposeAsync() };
}
