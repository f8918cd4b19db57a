/** Moves to and from a real MySQL server, while dbwriters are connected to it. */

import { expect, test } from '@jest/globals';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { connectMysql } from '../../../app/storage/mysql/connect.ts';
import { migrateMysql } from '../../../app/storage/mysql/migrate.ts';
import { undoMove } from '../../../app/store-move/move.ts';
import { openMysqlStore as openForMove } from '../../../app/store-move/sql/mysql.ts';
import { REQUESTER } from '../../app/storage/records.ts';
import { openMysqlStore, useMysql } from '../../support/mysql.ts';
import { addAccount, assignUser, findUser } from '../../support/stores.ts';
import { forgottenSqlColumns } from './columns.ts';
import { fill, MESSAGE, NODE, NOW, OWNER, observe } from './sample.ts';
import { asDbwriter, cassandraStore, move, sqliteStore, type TestStore, withBoth } from './stores.ts';

const TIMEOUT_MS = 300_000;
const server = useMysql();

function mysqlStore(user: 'dbwriter' | 'operator' = 'dbwriter'): TestStore {
  const { url, logins, settings } = server();
  return {
    open: (cleanup) => openForMove({ url, login: logins.operator, isLoginShared: user === 'operator' }, cleanup),
    dbwriter: () => openMysqlStore(server(), { MYSQL_ROLE_SECRET: settings(user).MYSQL_ROLE_SECRET }),
  };
}

const startWebhead = () =>
  connectMysql({ ...server().settings('webhead'), MYSQL_REQUEST_MS_MAX: 60_000 }, { readOnly: true });

// These tests run in order on one database.
test(
  'a target is closed while it is filled, read-only once it is verified, and then has every column',
  async () => {
    const source = cassandraStore();
    const before = await asDbwriter(source, (store) => fill(store).then(() => observe(store)));
    await asDbwriter(mysqlStore(), async (connected) => {
      const onProgress = (progress: object) => {
        if ('kind' in progress && progress.kind === 'sessions') throw new Error('crash');
      };
      await expect(move(source, mysqlStore(), { onProgress })).rejects.toThrow('crash');
      await expect(connected.accountByUid(OWNER.uid, REQUESTER)).rejects.toThrow(StoreUnavailable);
      await expect(findUser(connected, 'rekeyed')).rejects.toThrow(StoreUnavailable);
      await expect(startWebhead()).rejects.toThrow('a move from the model is unfinished');
      await move(source, mysqlStore(), { open: false });
      expect(await observe(connected)).toEqual(before);
      await expect(addAccount(connected, 10)).rejects.toThrow(StoreUnavailable);
      await move(source, mysqlStore());
      expect(await forgottenSqlColumns(server().operator.database)).toEqual([]);
      await addAccount(connected, 10);
    });
  },
  TIMEOUT_MS,
);

test.each([
  ['dbwriter', 11],
  ['operator', 12],
] as const)(
  'a dbwriter that is connected as %s can read but not write until the move is undone',
  (user, number) =>
    asDbwriter(mysqlStore(user), async (connected) => {
      const before = await observe(connected);
      const target = sqliteStore();
      await move(mysqlStore(user), target, { open: false });
      await expect(addAccount(connected, number)).rejects.toThrow(StoreUnavailable);
      await expect(connected.retireUser('rekeyed')).rejects.toThrow(StoreUnavailable);
      await expect(migrateMysql(server().operator.database)).rejects.toThrow('is unfinished');
      expect(await observe(connected)).toEqual(before);
      await (await startWebhead()).close();
      await withBoth([mysqlStore(user), target], undoMove);
      await addAccount(connected, number);
    }),
  TIMEOUT_MS,
);

test(
  'a second move is refused while one is running',
  async () => {
    await expect(move(mysqlStore(), mysqlStore())).rejects.toThrow('another move is running');
  },
  TIMEOUT_MS,
);

test(
  'a moved database is served by no service, and keeps its counters on the way back',
  async () => {
    const other = sqliteStore();
    await asDbwriter(mysqlStore(), async (connected) => {
      await withBoth([mysqlStore(), other], (store) => store.raiseSequences({ uid: 2e9, messageIndex: NOW * 2000 }));
      await move(mysqlStore('operator'), other);
      await expect(connected.accountByUid(OWNER.uid, REQUESTER)).rejects.toThrow(StoreUnavailable);
      await expect(startWebhead()).rejects.toThrow(`the accounts were moved to ${other.file}`);
      expect(await asDbwriter(other, (store) => assignUser(store, 'one', { node: NODE }))).toBe(2e9 + 1);
      await move(other, mysqlStore(), { overwrite: true });
      expect(await assignUser(connected, 'two', { node: NODE })).toBe(2e9 + 2);
      expect(await connected.addDeviceCommand({ ...MESSAGE, deviceId: 'new' })).toBe(NOW * 2000 + 1);
    });
  },
  TIMEOUT_MS,
);
