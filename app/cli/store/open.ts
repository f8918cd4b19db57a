/** Opens the store that `--from` or `--to` names. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { DataFolder } from '../../box/data-folder/data-folder.ts';
import type { BoxMysql } from '../../box/mysql/open.ts';
import { readMysqlFile } from '../../storage/mysql/connection-file.ts';
import type { Identity } from '../../store-move/identity.ts';
import type { MovableStore, SyncMove } from '../../store-move/ports.ts';
import { openMysqlStore } from '../../store-move/sql/mysql.ts';
import { openSqliteStore } from '../../store-move/sql/sqlite.ts';
import type { Endpoint } from '../options.ts';

export interface StoreName {
  readonly kind: 'box' | 'mysql' | 'ring' | 'env';
  /** The box's kind of store, a file, or the environment's name. */
  readonly argument: string;
  /** Which of an environment's stores. */
  readonly store?: 'cassandra' | 'mysql';
}

export interface OpenOptions {
  readonly checkout: CheckoutStores;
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
  /** Whether the store is behind an SSM tunnel. @default false */
  readonly isTunneled?: boolean;
  /** What a box records about its MySQL database. */
  readonly mysql?: Pick<BoxMysql, 'url' | 'login' | 'mysqld'>;
}

/** The two stores of a move, and their names. */
export interface MoveEnds {
  readonly from: StoreName;
  readonly to: StoreName;
  readonly source: MovableStore;
  readonly target: MovableStore;
}

/** The stores that need `regions/` or a downloaded database server. A release bundle has neither. */
export interface CheckoutStores {
  /** Fills in the store of `env:NAME`. */
  resolveName(name: StoreName): StoreName;
  /** Returns the store that an environment's services use. */
  servingStore(environment: string): StoreName['store'];
  readIdentity(environment: string, isTarget: boolean): Promise<Identity>;
  open(name: StoreName, options: OpenOptions): Promise<OpenedStore>;
  /** Returns undefined unless the accounts enter an environment that has `sync`. */
  openSync(ends: MoveEnds, options: Omit<OpenOptions, 'mustExist'>): Promise<SyncMove | undefined>;
}

function needsCheckout(): never {
  throw new Error(
    'a release moves only between sqlite and mysql:FILE; for other stores, use a checkout or the installed package',
  );
}

export const NO_CHECKOUT: CheckoutStores = {
  resolveName: (name) => (name.kind === 'mysql' || name.argument === 'sqlite' ? name : needsCheckout()),
  servingStore: needsCheckout,
  readIdentity: needsCheckout,
  open: needsCheckout,
  openSync: async () => undefined,
};

export async function openStoreByName(name: StoreName, options: OpenOptions): Promise<OpenedStore> {
  const { kind, argument } = name;
  const { data, cleanup, mustExist, checkout } = options;
  if (kind === 'mysql') {
    const mysql = await readMysqlFile(argument);
    return { ...(await openMysqlStore({ ...mysql, isLoginShared: mysql.reader !== undefined }, cleanup)), mysql };
  }
  if (kind === 'box' && data !== undefined) {
    const paths = { sqlite: data.sqliteFile, mysql: join(dirname(data.sqliteFile), 'mysql/data') };
    const path = paths[argument as keyof typeof paths] ?? data.cassandraFolder;
    if (mustExist && !existsSync(path))
      throw new Error(`${path} does not exist, so the box has no such store. For a MySQL server, use mysql:FILE`);
    if (argument === 'sqlite') return openSqliteStore(path, cleanup);
    options.onNotice(`starting ${argument} in ${path}`);
  }
  return checkout.open(name, options);
}
