/** Tests which of the running server's secrets an archive holds. */

import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { ensureStorageNodeSecret } from '../../../../app/box/data-folder/storage-node-secret.ts';
import { writeLocalStorage } from '../../../../app/box/node-secrets/local-storage.ts';
import { saveCurrentAddress } from '../../../../app/services/syncstorage/sqlite/addresses.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { fileOf, unpack } from '../../../releases/released.ts';
import { command, fillRecords } from '../../../support/cli/backups.ts';
import { makeStoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const FORMER = 'https://former.example.org';
const OWN = 'https://sync.example.org';
const EXTERNAL = 'https://node.example.org';

let root: string;
let folder: string;

const secretOf = (parent: string, name: string) => readFileSync(join(parent, 'secrets', name), 'utf8');

beforeEach(async () => {
  root = tempDir();
  folder = join(root, 'data');
  fillRecords(await makeStoppedBox(folder), 'ana');
  const data = await openDataFolder(folder);
  for (const node of [FORMER, OWN, EXTERNAL]) await ensureStorageNodeSecret(data, node);
  data.unlock();
  using records = openRecords(join(folder, 'records.sqlite'));
  for (const node of [FORMER, OWN]) saveCurrentAddress(records, node);
});

/** @returns the archive's secret files, and the nodes whose real secrets it has */
async function backUp() {
  const file = join(root, 'box.tar.gz');
  const copy = join(root, 'copy');
  const { stdout } = await command('backup', file, '--data', folder, '--json');
  expect(JSON.parse(stdout).leftOut).toEqual([]);
  mkdirSync(copy);
  unpack(file, copy);
  const { nodes } = JSON.parse(secretOf(folder, 'token-signing.json')).nodeSecrets;
  return {
    files: readdirSync(join(copy, 'secrets')).sort(),
    nodes: Object.keys(nodes).filter((node) => secretOf(copy, 'token-signing.json').includes(nodes[node][0].secret)),
  };
}

test("with the built-in node, a backup has only the keyring and the external nodes' secrets", async () => {
  await writeLocalStorage(folder, { node: OWN, origin: 'http://127.0.0.1:1' });
  expect(await backUp()).toEqual({ files: ['sealing-keyring.json', 'token-signing.json'], nodes: [EXTERNAL] });
});

test('a managed node that has taken over the URL of the built-in one keeps both of its secrets', async () => {
  expect(await backUp()).toEqual({
    files: ['dbwriter-syncstorage.json', 'sealing-keyring.json', 'token-signing.json'],
    nodes: [FORMER, OWN, EXTERNAL],
  });
  const restored = join(root, 'restored');
  await command('restore', join(root, 'box.tar.gz'), '--data', restored);
  expect(secretOf(restored, 'dbwriter-syncstorage.json')).toBe(secretOf(folder, 'dbwriter-syncstorage.json'));
});

test("a restore does not revive the operator's secret from a backup of 0.10.0", async () => {
  const archive = fileOf('fb0b2c9', 'backup.tar.gz');
  const copy = tempDir();
  const restored = join(root, 'restored');
  unpack(archive, copy);
  await command('restore', archive, '--data', restored);
  expect(secretOf(restored, 'operator-dbwriter.json')).not.toBe(secretOf(copy, 'operator-dbwriter.json'));
});
