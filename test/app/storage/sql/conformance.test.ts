/** Runs the store-level conformance suites on SQLite. */

import { openSqlite } from '../../../../app/storage/sql/dialect/sqlite.ts';
import { openEmbeddedBacking } from '../../../support/store-fixture.ts';
import { describeMailOperations } from '../mail-conformance.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';
import { describeDeletion } from './deletion-conformance.ts';
import { describePruning } from './pruning-conformance.ts';
import { openTemporary } from './temporary.ts';

describeAccountOperations('SQLite', openTemporary);
describeTokenOperations('SQLite', openTemporary);
describeLimitsAndEvents('SQLite', openTemporary);
describeMailOperations('SQLite', openTemporary);
describePruning('SQLite', openEmbeddedBacking);
describeDeletion('SQLite', async () => {
  const { store, file, close } = await openEmbeddedBacking();
  const connection = openSqlite({ file, readOnly: true });
  return { store, database: connection.database, close: () => connection.close().then(close) };
});
