/** MySQL benchmarks: service throughput compared with the plain driver. */

import type { QueryResult } from 'mysql2';
import { MYSQL_FEED } from '../../../app/storage/mysql/connect.ts';
import type { Store } from '../../../app/storage/open.ts';
import { openMysql } from '../../../app/storage/sql/dialect/mysql.ts';
import { createSqlStore } from '../../../app/storage/sql/store.ts';
import { startMysqlServer } from '../../mysql/server.ts';
import type { Benchmark } from '../benchmark.ts';
import { startServices } from '../services.ts';
import { measureCreations, measurePolls, type StoreUnderTest } from '../store/measure.ts';
import { signUpOn } from '../store/sign-up.ts';
import type { Workbench } from '../workbench.ts';
import type { SqlStatement } from './bare-mysql.ts';

export const mysqlStatusPoll: Benchmark = {
  name: 'mysql.status.poll',
  targetRatio: 0.6,
  run: async (bench) => measurePolls(bench, await bench.shared(startOnMysql)),
};

export const mysqlCreate: Benchmark = {
  name: 'mysql.create',
  targetRatio: 0.7,
  run: async (bench) => measureCreations(bench, await bench.shared(startOnMysql)),
};

async function startOnMysql(bench: Workbench): Promise<StoreUnderTest> {
  // The baseline's connections get the isolation level that the store sets for its own.
  const mysql = await startMysqlServer({
    parent: bench.folder,
    variables: { transaction_isolation: 'READ-COMMITTED' },
  });
  bench.addCleanup(mysql.stop);
  return {
    services: await startServices(bench, { mysql, folder: `${mysql.folder}/box` }),
    baselineProgram: 'mysql/bare-mysql.ts',
    settings: mysql.settings,
    recordPoll: (storedId) => record((store) => store.sessionWithAccount(storedId, { clientAddress: '192.0.2.1' })),
    recordCreation: () => record(signUpOn),
  };
}

/** Records the statements of an operation, on a fake connection to an empty database. */
async function record(operation: (store: Store) => Promise<unknown>): Promise<readonly SqlStatement[]> {
  const statements: SqlStatement[] = [];
  const recordAs =
    (method: SqlStatement['method']) =>
    async (text: string, parameters: readonly unknown[] = []) => {
      statements.push({ method, text, parameters });
      return (text.startsWith('select') ? [] : { affectedRows: 1, insertId: 1 }) as QueryResult;
    };
  const close = () => undefined;
  const session = { query: recordAs('query'), execute: recordAs('execute'), isOpen: () => true, close };
  const connection = openMysql({ use: (work) => work(session), close });
  await operation(createSqlStore({ connection, region: MYSQL_FEED, accountsHost: '127.0.0.1', now: Date.now }));
  return statements;
}
