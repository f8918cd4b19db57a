/** Opens the store that `--from` or `--to` names. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { DataFolder } from '../../app/box/data-folder.ts';
import { type BoxMysql, openBoxMysql } from '../../app/box/mysql/open.ts';
import { findPorts } from '../../app/box/ports.ts';
import type { CassandraLogins } from '../../app/cassandra/admin/logins.ts';
import type { Endpoint } from '../../app/cli/options.ts';
import { createLogger } from '../../app/platform/log.ts';
import { ClosedForMove } from '../../app/storage/cassandra/schema-version.ts';
import { readMysqlFile } from '../../app/storage/mysql/connection-file.ts';
import { declaredStores } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import type { StoreKind } from '../../regions/schema.ts';
import { openTarget } from '../cassandra/cluster/open-target.ts';
import { openAurora, reachWriter } from '../mysql/aurora/access.ts';
import { logInToWriter } from '../mysql/aurora/setup.ts';
import { findMysqld } from '../mysql/mysqld.ts';
import type { MovableStore } from './ports.ts';
import { openMysqlStore } from './sql/mysql.ts';
import { openSqliteStore } from './sql/sqlite.ts';

export interface StoreName {
  readonly kind: 'box' | 'mysql' | 'ring' | 'env';
  /** The box's kind of store, a file, or the environment's name. */
  readonly argument: string;
  /** Which of an environment's stores. */
  readonly store?: StoreKind;
}

interface OpenOptions {
  /** The locked data folder, if a box takes part in the move. */
  readonly data: DataFolder | undefined;
  readonly contact: Endpoint | undefined;
  /** Whether to refuse a box's store that does not exist, instead of creating it. */
  readonly mustExist: boolean;
  readonly cleanup: AsyncDisposableStack;
  readonly onNotice: (text: string) => void;
}

export interface OpenedStore extends MovableStore {
  readonly accountsHost?: string;
  /** What a box records about its MySQL database. */
  readonly mysql?: Pick<BoxMysql, 'url' | 'login' | 'mysqld'>;
}

const folderOf = ({ sqliteFile }: DataFolder) => dirname(sqliteFile);
const PROJECT_ROOT = join(import.meta.dirname, '../..');

/** Fills in the store of `env:NAME`. With two stores there is no default, because `store` changes during a move. */
export function resolveStoreName(name: StoreName): StoreName {
  if (name.kind !== 'env' || name.store !== undefined) return name;
  const [store = 'cassandra', other] = declaredStores(loadEnvironment(name.argument));
  if (other === undefined) return { ...name, store };
  throw new Error(`${name.argument} has two stores: use env:${name.argument}/cassandra or env:${name.argument}/mysql`);
}

export async function openStoreByName(
  { kind, argument, store }: StoreName,
  options: OpenOptions,
): Promise<OpenedStore> {
  const { data, contact, cleanup, mustExist } = options;
  if (kind === 'mysql') {
    const mysql = await readMysqlFile(argument);
    return { ...(await openMysqlStore({ ...mysql, isLoginShared: mysql.reader !== undefined }, cleanup)), mysql };
  }
  if (kind === 'box' && data !== undefined) {
    const paths = { sqlite: data.sqliteFile, mysql: join(folderOf(data), 'mysql/data') };
    const path = paths[argument as keyof typeof paths] ?? data.ringFolder;
    if (mustExist && !existsSync(path))
      throw new Error(`${path} does not exist, so the box has no such store. For a MySQL server, use mysql:FILE`);
    if (argument === 'sqlite') return openSqliteStore(path, cleanup);
    options.onNotice(`starting ${argument} in ${path}`);
    return argument === 'mysql' ? openLocalMysql(data, options) : openBoxCassandra(data, options);
  }
  if (store === 'mysql') return openAuroraStore(argument, cleanup);
  const [environment, ring] = kind === 'env' ? [argument, undefined] : [undefined, argument];
  const target = await openTarget({ environment, ring, contact });
  const { openClusterStore } = await import('./cassandra/store.ts');
  return { ...(await openClusterStore(target, options)), accountsHost: target.accountsHost };
}

async function openAuroraStore(name: string, cleanup: AsyncDisposableStack): Promise<OpenedStore> {
  const environment = loadEnvironment(name);
  const writer = await reachWriter(await openAurora(environment, cleanup));
  // Reports a failure in terms of the environment, not of the tunnel.
  await logInToWriter(writer, cleanup);
  const store = await openMysqlStore({ ...writer, isLoginShared: false }, cleanup);
  return { ...store, accountsHost: environment.accountsName };
}

function errorLog({ onNotice }: OpenOptions) {
  return createLogger({ service: 'store-move', level: 'error', write: (line) => onNotice(line.trim()) });
}

async function openLocalMysql(data: DataFolder, options: OpenOptions): Promise<OpenedStore> {
  const mysqld = await findMysqld({ root: PROJECT_ROOT });
  const mysql = await openBoxMysql(folderOf(data), { mysqld, log: errorLog(options) });
  options.cleanup.defer(mysql.close);
  // The URL would not identify the server, because its port changes.
  const name = join(folderOf(data), 'mysql');
  return { ...(await openMysqlStore({ ...mysql, name, isLoginShared: false }, options.cleanup)), mysql };
}

async function openBoxCassandra(data: DataFolder, options: OpenOptions): Promise<MovableStore> {
  const { ringFolder: folder, secretsFolder } = data;
  const { fetchCassandra, missingForCassandra } = await import('../cassandra/jars.ts');
  const { startBoxCassandra } = await import('../../app/box/cassandra/cluster.ts');
  const { openCassandraSecrets } = await import('../../app/box/cassandra/secrets.ts');
  const { openCassandraStore } = await import('./cassandra/store.ts');
  const missing = missingForCassandra({ root: PROJECT_ROOT });
  if (missing.length > 0) throw new Error(`cassandra has missing prerequisites: ${missing.join('; ')}`);
  const { child, bringUp, connection } = await startBoxCassandra({
    folder,
    secretsFolder,
    log: errorLog(options),
    jarsFolder: await fetchCassandra({ root: PROJECT_ROOT }),
    ports: await findPorts({ ringClients: 0, ringNodes: 0, ringManagement: 0, ringJmx: 0 }),
    output: (stream) => stream.resume(),
    // `bringUp` cannot be canceled, and would wait for many minutes.
    onFatalExit: () => {
      options.onNotice(`Cassandra exited during startup: see ${join(folder, 'log')}`);
      process.exit(1);
    },
  });
  options.cleanup.defer(() => child.stop());
  await bringUp().catch((error: unknown) => {
    if (!(error instanceof ClosedForMove)) throw error;
  });
  const { contactPoints: host, port, dataCentre } = connection;
  const { roles } = await openCassandraSecrets(secretsFolder, host);
  const logins = Object.fromEntries(Object.entries(roles).map(([role, { login }]) => [role, login])) as CassandraLogins;
  const contact = { host, port, certificateName: undefined };
  // The node has no other client and no replica, so there is nothing to wait for.
  const settle = async () => undefined;
  return openCassandraStore(
    { name: folder, contact, logins, regions: [dataCentre], settle, isBox: true },
    options.cleanup,
  );
}
