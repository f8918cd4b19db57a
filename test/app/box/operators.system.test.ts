/** Tests that operator commands take effect on the built-in storage service without a secrets file or a restart. */

import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { nodesCommand, purgeCommand, secretsCommand, usersCommand } from '../../../app/cli/assignments/commands.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';
import { callStorageNode, type StorageNode, startStorageNode } from '../../support/storage-node.ts';
import { createSyncUser, type SyncUser } from '../../support/sync-user.ts';

const STEP_MS = 60_000;
/** The storage service reloads its secrets every 10 s, and the token server every 30 s. */
const RELOAD_TIMEOUT_MS = 40_000;
const RECORD = { method: 'PUT', path: '/storage/bookmarks/abc', headers: { 'content-type': 'application/json' } };

let box: TestBox;
let other: StorageNode;
let ana: SyncUser;
beforeAll(async () => {
  [box, other] = await Promise.all([startBox(), startStorageNode()]);
  ana = await createSyncUser(box, 'ana@example.org');
}, STEP_MS);
afterAll(async () => {
  await Promise.all([box?.stop(), other?.stop()]);
}, STEP_MS);

const untilRead = (holds: () => Promise<boolean>) =>
  until('the new secret', holds, { timeoutMs: RELOAD_TIMEOUT_MS, intervalMs: 200 });
const operate = async (...parameters: string[]) => {
  const commands = [nodesCommand(), usersCommand(), secretsCommand(), purgeCommand()];
  const { code, stdout, stderr } = await runInProcess(commands, [...parameters, '--data', box.dataFolder]);
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
};
/** Gets a token, stores a record with it, and returns the token. */
const store = async () => {
  const { status, body: token } = await ana.requestToken();
  expect([status, token.api_endpoint]).toEqual([200, `${box.storageUrl}/1.5/${token.uid}`]);
  expect((await callStorageNode(token, { ...RECORD, body: '{"payload":"sealed"}' })).status).toBe(200);
  return token;
};
const collectionsOf = async (token: Awaited<ReturnType<typeof store>>) =>
  Object.keys((await callStorageNode(token)).body);

test(
  'secrets rotate: the new secret is accepted without a restart, and existing tokens stay valid',
  async () => {
    const before = await store();
    // An unrecognized token triggers a reload at most once a second.
    await sleep(1000);
    expect(await operate('secrets', 'rotate', box.storageUrl)).toMatch(/^token servers sign with the new secret/);
    expect(await collectionsOf(before)).toEqual(['bookmarks']);
    expect(await collectionsOf(await store())).toEqual(['bookmarks']);
  },
  STEP_MS,
);

test(
  'users migrate: a user who moves away and back starts with empty storage, and purge deletes the old data',
  async () => {
    const before = await store();
    const line = await operate('nodes', 'add', other.url, '--capacity', '10');
    other.secrets.push(line.trim().split(':').at(-1) ?? '');
    await operate('users', 'migrate', ana.mailbox);
    expect((await ana.requestToken()).body.api_endpoint).toContain(other.url);
    await operate('users', 'migrate', ana.mailbox);
    const { body: after } = await ana.requestToken();
    expect([after.api_endpoint, after.uid === before.uid]).toEqual([`${box.storageUrl}/1.5/${after.uid}`, false]);
    expect(await collectionsOf(after)).toEqual([]);

    expect(await collectionsOf(before)).toEqual(['bookmarks']);
    const accounts = new DatabaseSync(`${box.dataFolder}/accounts.sqlite`, { timeout: 5000 });
    accounts.exec('update users set replaced_at = 1 where replaced_at is not null');
    accounts.close();
    expect(await operate('purge')).toMatch(/^data of 2 users deleted, .* 0 failed\n$/);
    expect(await collectionsOf(before)).toEqual([]);
  },
  STEP_MS,
);

test(
  'nodes compromise: existing tokens are revoked within seconds, and users get a new uid',
  async () => {
    await operate('nodes', 'update', other.url, '--closed');
    const before = await store();
    expect(await operate('nodes', 'compromise', box.storageUrl)).toContain(
      'The built-in storage service replaces its secrets within 10 s',
    );
    await untilRead(async () => (await callStorageNode(before)).status === 401);
    expect((await ana.requestToken()).status).toBe(503);
    await operate('nodes', 'update', box.storageUrl, '--no-closed');
    await untilRead(async () => (await callStorageNode((await ana.requestToken()).body)).status === 200);
    const after = await store();
    expect(after.uid).not.toBe(before.uid);
  },
  2 * STEP_MS,
);

test(
  'switching to the built-in storage service replaces an unused external node',
  async () => {
    const first = await startBox({ parameters: ['--storage-node', other.url] });
    await first.stop({ keepData: true });
    const second = await startBox({ dataFolder: first.dataFolder, parameters: ['--storage-port', '0'] });
    const { stdout } = await runInProcess([nodesCommand()], ['nodes', 'list', '--json', '--data', second.dataFolder]);
    await second.stop();
    expect(JSON.parse(stdout)).toMatchObject([{ node: second.storageUrl }]);
  },
  STEP_MS,
);
