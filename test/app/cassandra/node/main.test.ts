/** Tests the sidecar's error messages and exit codes, which indicate whether a retry can help. */

import { spawnSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { tempDir } from '../../../support/temp-dir.ts';
import { nodeSecret } from './configuration/node.ts';
import { RING_NODE } from './settings.ts';

const WRONG_SETTINGS = 78;

let folder: string;
beforeEach(async () => {
  folder = tempDir();
  await mkdir(join(folder, 'conf'));
  await mkdir(join(folder, 'data'));
  await writeFile(join(folder, 'data/join-mode'), 'new\n');
});

function render(settings: Readonly<Record<string, string>> = {}) {
  const environment = {
    ...RING_NODE,
    RING_NODE_VOLUME: 'folder',
    RING_NODE_DATA_FOLDER: join(folder, 'data'),
    RING_NODE_CONFIGURATION_FOLDER: join(folder, 'conf'),
    RING_NODE_SECRET: `file:${join(folder, 'secret.json')}`,
    ...settings,
  };
  const parameters = ['app/cassandra/node/main.ts', 'configuration', 'render'];
  const { status, stdout, stderr } = spawnSync(process.execPath, parameters, { env: environment, encoding: 'utf8' });
  return { status, stdout, stderr };
}

test('configures a node, and rejects its volume for another node', async () => {
  const now = Date.now();
  await writeFile(join(folder, 'secret.json'), JSON.stringify(await nodeSecret(RING_NODE.RING_NODE_ADDRESS, now)), {
    mode: 0o600,
  });
  expect(render()).toMatchObject({ status: 0, stdout: expect.stringContaining('configuration written'), stderr: '' });
  expect(render({ RING_NODE_NAME: 'ring-2' })).toMatchObject({
    status: WRONG_SETTINGS,
    stdout: expect.stringMatching(/"code":"OTHER_NODE".*name ring-1, allowed: ring-2/),
  });
  expect(render({ RING_NODE_ADDRESS: '10.20.40.21' })).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/not for 10\.20\.40\.21.*Put certificates for 10\.20\.40\.21 into it/),
  });
});

test('exits with a retryable code if the secret is missing', () => {
  expect(render()).toMatchObject({ status: 1, stdout: expect.stringContaining('secret.json cannot be read') });
});

test('exits with the configuration error code and names invalid settings', () => {
  expect(render({ RING_NODE_RACK: 'us east' })).toMatchObject({
    status: WRONG_SETTINGS,
    stderr: expect.stringContaining('RING_NODE_RACK: got "us east", allowed: a zone id, for example use1-az1'),
  });
});
