/** The move at a box's start, on the files of a data folder. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { type DataFolder, openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { readBuiltInNodeUrls } from '../../../../app/box/data-folder/storage-history.ts';
import { loadBoxConfig } from '../../../../app/box/options/options.ts';
import { planBox } from '../../../../app/box/plan/roles.ts';
import { migrateToCurrentUrl } from '../../../../app/box/storage-nodes/move.ts';
import { createSigningSecret, withNodeSecret } from '../../../../app/domain/assignments/signing-secret.ts';
import { addPendingAddress, saveCurrentAddress } from '../../../../app/services/syncstorage/sqlite/addresses.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import type { Store } from '../../../../app/storage/open.ts';
import { addAccount, assignUser, findUser } from '../../../support/stores.ts';
import { openEmbedded, type TemporaryFile, temporaryFile } from '../../storage/sql/temporary.ts';

const service = 'sync-1.5';
const LOOPBACK = 'http://127.0.0.1:8000';
const FIRST = 'https://first.example';
const SECOND = 'https://second.example/sync';
const PORTS = { webhead: 9000, mailHttp: 0, mailSmtp: 0, dbwriter: 1, keysigner: 2, tokenserver: 3, syncstorage: 8000 };

let temporary: TemporaryFile;
let data: DataFolder;
let account: string;
let uid: number;
let warnings: string[];
const secretFile = () => data.secrets.tokenSigning.slice('file:'.length);
const nodeSecrets = () => JSON.parse(readFileSync(secretFile(), 'utf8')).nodeSecrets.nodes;
const inStore = async <Value>(step: (store: Store) => Promise<Value>) => {
  const store = openEmbedded(data.sqliteFile);
  return step(store).finally(() => store.close());
};
const startAt = (url: string) => {
  const parameters = ['--production', '--smtp', 'mail.example', '--sender', 'a@example.org', '--url', url];
  const plan = planBox(loadBoxConfig({ parameters, environment: {} }), {
    ports: PORTS,
    data,
    release: '/',
    cassandra: undefined,
  });
  const log = pino({ level: 'warn' }, { write: (line: string) => void warnings.push(JSON.parse(line).msg) });
  return migrateToCurrentUrl({ data, plan, log });
};

/** The folder of a box in development, with one user. */
beforeEach(async () => {
  warnings = [];
  temporary = await temporaryFile();
  data = await openDataFolder(join(temporary.folder, 'data'));
  writeFileSync(secretFile(), JSON.stringify(withNodeSecret(createSigningSecret(), { node: LOOPBACK, now: 1000 })));
  using records = openRecords(data.recordsFile);
  saveCurrentAddress(records, LOOPBACK);
  await inStore(async (store) => {
    await store.addNode(service, { node: LOOPBACK, capacity: 1_000_000 });
    account = (await addAccount(store, 1)).uid;
    uid = await assignUser(store, `${account}@127.0.0.1:9000`, { node: LOOPBACK });
  });
});
afterEach(async () => {
  data.unlock();
  await temporary.remove();
});

test.each([
  [1_000_000, 100],
  [7, 7],
])('from development into production, a capacity of %d becomes %d', async (before, capacity) => {
  await inStore((store) => store.updateNode(service, { node: LOOPBACK, capacity: before }));
  await startAt(FIRST);
  expect(await inStore((store) => store.nodesOf(service))).toMatchObject([{ node: FIRST, capacity, load: 1 }]);
  expect(warnings).toEqual([]);
});

test('a move that was killed after its first steps is completed under a third name', async () => {
  const secrets = nodeSecrets()[LOOPBACK];
  {
    using records = openRecords(data.recordsFile);
    addPendingAddress(records, FIRST);
  }
  writeFileSync(secretFile(), readFileSync(secretFile(), 'utf8').replace(LOOPBACK, FIRST));
  await startAt(SECOND);
  expect([nodeSecrets(), readBuiltInNodeUrls(data.recordsFile)]).toEqual([{ [SECOND]: secrets }, [SECOND]]);
  const user = await inStore((store) => findUser(store, `${account}@second.example`));
  expect(user).toMatchObject({ uid, node: SECOND, hasNode: true });
});

test('a former address can be given to another storage node', async () => {
  await startAt(FIRST);
  await inStore((store) => store.addNode(service, { node: LOOPBACK, capacity: 5 }));
  await startAt(SECOND);
  expect(await inStore((store) => store.nodesOf(service))).toMatchObject([{ node: LOOPBACK }, { node: SECOND }]);
});

test('a warning shows the settings of a merged node that do not apply', async () => {
  using records = openRecords(data.recordsFile);
  saveCurrentAddress(records, FIRST);
  await inStore(async (store) => {
    await store.updateNode(service, { node: LOOPBACK, capacity: 7, closed: true });
    await store.addNode(service, { node: FIRST, capacity: 100 });
  });
  await startAt(FIRST);
  expect(warnings).toEqual([
    expect.stringContaining(`${LOOPBACK} (capacity 7, closed) and ${FIRST} (capacity 100, open)`),
  ]);
});

test('a move that fails stops the start, and says why', async () => {
  writeFileSync(secretFile(), '{');
  await expect(startAt(FIRST)).rejects.toThrow(/cannot be moved to https:\/\/first.example: .*token-signing.json/);
});
