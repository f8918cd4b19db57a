/** Restores, resets and moves a real box, and checks which Sync uids its users get. */

import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from '@jest/globals';
import { storageAuthorization } from '../../../app/box/node-secrets/node-request.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { fixedPorts } from '../../support/ports.ts';
import { createSyncUser, type SyncUser } from '../../support/sync-user.ts';
import { tempDir } from '../../support/temp-dir.ts';

const [, SKIP_UIDS = ''] = /-- SQLite\n(.*)/.exec(readFileSync('docs/operations/token-server.md', 'utf8')) ?? [];
const folder = tempDir();

function execute(file: string, statement: string): void {
  using database = new DatabaseSync(file);
  database.exec(statement);
}

async function upload(user: SyncUser) {
  const { body: token } = await user.requestToken();
  const url = new URL(`${token.api_endpoint}/storage/tabs/a`);
  const headers = { authorization: storageAuthorization(token, 'PUT', url), 'content-type': 'application/json' };
  return { uid: token.uid, status: (await fetch(url, { method: 'PUT', headers, body: '{}' })).status };
}

test('no restore gives a new user the uid of another', async () => {
  const { options } = await fixedPorts();
  const dataFolder = join(folder, 'data');
  const accounts = join(dataFolder, 'accounts.sqlite');
  const records = join(dataFolder, 'records.sqlite');
  const withBox = async <Result>(work: (box: TestBox) => Promise<Result>) => {
    const box = await startBox({ dataFolder, parameters: options });
    return work(box).finally(() => box.stop({ keepData: true }));
  };
  const signUp = (name: string) => withBox(async (box) => upload(await createSyncUser(box, `${name}@example.org`)));
  const first = await signUp('first');
  execute(accounts, `${SKIP_UIDS} VACUUM INTO '${folder}/copy'`);
  await piclIdp(['backup', join(folder, 'backup.tar.gz'), '--data', dataFolder]);
  const ana = await signUp('ana');
  expect(ana.uid).toBeGreaterThan(first.uid + 10_000_000);

  const copyBack = () => {
    for (const suffix of ['-wal', '-shm']) rmSync(accounts + suffix, { force: true });
    copyFileSync(join(folder, 'copy'), accounts);
  };
  copyBack();
  expect(await signUp('bob')).toEqual({ uid: ana.uid + 1, status: 200 });

  // As with storage on another host, the box does not find the uids at startup.
  copyBack();
  execute(records, `DELETE FROM users WHERE uid >= ${ana.uid}`);
  await withBox(async (box) => {
    const eve = await createSyncUser(box, 'eve@example.org');
    expect(await upload(eve)).toEqual({ uid: ana.uid, status: 401 });
    await until('a new uid', async () => (await upload(eve)).status === 200);
    expect((await upload(eve)).uid).toBeGreaterThan(ana.uid + 1);
  });

  rmSync(dataFolder, { recursive: true });
  await piclIdp(['restore', join(folder, 'backup.tar.gz'), '--data', dataFolder]);
  expect((await signUp('zoe')).uid).toBeGreaterThan(ana.uid + 1);
}, 600_000);

test('`nodes reset` asks on a terminal, and a box whose last account is gone can move to MySQL', async () => {
  const dataFolder = join(folder, 'other');
  const box = await startBox({ dataFolder });
  try {
    const ana = await createSyncUser(box, 'ana@example.org');
    const { uid } = await upload(ana);
    const command = `'${process.execPath}' cli/picl-idp.ts nodes reset ${box.storageUrl} --data '${dataFolder}'`;
    const answer = (input: string) => spawnSync('script', ['-qec', command, '/dev/null'], { input, encoding: 'utf8' });
    const question = /Saved passwords can revert.*the Sync data of 1 user on/s;
    expect(answer('n\n')).toMatchObject({ status: 1, stdout: expect.stringMatching(question) });
    expect((await upload(ana)).uid).toBe(uid);
    expect(answer('y\n').status).toBe(0);
    expect((await upload(ana)).uid).not.toBe(uid);
    await piclIdp(['accounts', 'delete', 'ana@example.org', '--yes', '--data', dataFolder]);
  } finally {
    await box.stop({ keepData: true });
  }
  const moved = await piclIdp(['store', 'move', '--data', dataFolder, '--from', 'sqlite', '--to', 'mysql']);
  expect(moved.code).toBe(0);
  expect(await (await startBox({ dataFolder, parameters: ['--store', 'mysql'] })).stop()).toBe(0);
}, 600_000);
