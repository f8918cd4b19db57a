/** Tests reading the storage history from the box's databases at startup. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { readStorageHistory } from '../../../../app/box/data-folder/storage-history.ts';
import { saveCurrentAddress } from '../../../../app/services/syncstorage/sqlite/addresses.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { openEmbedded } from '../../storage/sql/temporary.ts';

const FIRST = 'http://127.0.0.1:8000';
const SECOND = 'http://127.0.0.1:8001';
const nodeSecrets = { kind: 'listed' as const, nodes: {} };

let folder: string;
let files: Parameters<typeof readStorageHistory>[0];
beforeEach(() => {
  folder = tempDir();
  files = { recordsFile: join(folder, 'records.sqlite'), sqliteFile: join(folder, 'accounts.sqlite') };
});

test('returns an empty history for a new box and creates no files', () => {
  const nothing = { nodeSecrets, hasRecords: false, addresses: [], usersByNode: new Map() };
  expect(readStorageHistory(files, nodeSecrets)).toEqual(nothing);
  expect(readStorageHistory(files, nodeSecrets)).toEqual(nothing);
});

test('lists the most recent address last, even if it was used before', () => {
  const database = openRecords(files.recordsFile);
  for (const address of [FIRST, SECOND, FIRST]) saveCurrentAddress(database, address);
  database.close();
  expect(readStorageHistory(files, nodeSecrets)).toMatchObject({ hasRecords: true, addresses: [SECOND, FIRST] });
});

test('counts users per node', async () => {
  const store = openEmbedded(files.sqliteFile);
  await store.addNode('sync-1.5', { node: FIRST, capacity: 10 });
  const user = { service: 'sync-1.5', email: 'a@accounts.example' };
  await store.assignUser(user, { seen: undefined, claims: { generation: 1n, keysChangedAt: 1n, clientState: 'aa' } });
  await store.close();
  expect(readStorageHistory(files, nodeSecrets).usersByNode).toEqual(new Map([[FIRST, 1]]));
});

test('ignores corrupt databases', () => {
  for (const file of Object.values(files)) writeFileSync(file, 'x'.repeat(5000));
  expect(readStorageHistory(files, nodeSecrets)).toMatchObject({
    hasRecords: true,
    addresses: [],
    usersByNode: new Map(),
  });
});
