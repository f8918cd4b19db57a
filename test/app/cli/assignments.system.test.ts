/** Tests the `nodes`, `users`, `secrets` and `purge` commands against a real box. Slow, because it starts the box. */

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { startPurging } from '../../../app/box/storage-nodes/storage-nodes.ts';
import { nodesCommand, purgeCommand, secretsCommand, usersCommand } from '../../../app/cli/assignments/commands.ts';
import { buildRelease } from '../../../cli/release/build.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { piclIdp, runInProcess } from '../../support/cli/picl-idp.ts';
import {
  callStorageNode,
  echoToken,
  type NodeResponse,
  type StorageNode,
  startStorageNode,
} from '../../support/storage-node.ts';
import { createSyncUser, type SyncUser } from '../../support/sync-user.ts';

const STEP_MS = 60_000;
const NOWHERE = 'https://gone.example.org';

let first: StorageNode;
let second: StorageNode;
/** Overrides the second node's response, which by default echoes the token's payload. */
let secondResponse: NodeResponse | undefined;
let box: TestBox;
beforeAll(async () => {
  first = await startStorageNode();
  second = await startStorageNode((request) => secondResponse ?? echoToken(request));
  box = await startBox({ parameters: ['--storage-node', first.url] });
}, STEP_MS);
afterAll(async () => {
  await box?.stop();
  for (const node of [first, second]) await node?.stop();
}, STEP_MS);

const operate = (...parameters: string[]) =>
  runInProcess(
    [nodesCommand(), usersCommand(), secretsCommand(), purgeCommand()],
    [...parameters, '--data', box.dataFolder],
  );
const operateJson = async (...parameters: string[]) => JSON.parse((await operate(...parameters, '--json')).stdout);

let userCount = 0;
const newUser = () => {
  userCount += 1;
  return createSyncUser(box, `person${userCount}@example.org`);
};
/** Configures a node with the secrets that a command printed, as an operator would. */
const giveSecrets = (node: StorageNode, printed: string) => {
  const line = printed.split('\n').find((one) => one.trim().startsWith(`${node.url},`)) ?? '';
  const secrets = line
    .trim()
    .split(',')
    .slice(1)
    .map((one) => one.split(':')[1] ?? '');
  node.secrets.splice(0, Number.POSITIVE_INFINITY, ...secrets);
  return secrets.length;
};

let user: SyncUser;

test(
  "nodes add prints the new node's secret, and reports a duplicate",
  async () => {
    expect(await operateJson('nodes', 'list')).toMatchObject([
      { node: first.url, load: 0, closed: false, down: false },
    ]);
    // Run this command as a real subprocess. The others run in process.
    const added = await piclIdp(['nodes', 'add', second.url, '--capacity', '50', '--data', box.dataFolder]);
    expect([added.code, giveSecrets(second, added.stdout)]).toEqual([0, 1]);
    const again = await operate('nodes', 'add', `${second.url}/`, '--capacity', '50');
    expect([again.code, again.stderr]).toEqual([1, expect.stringContaining(`node ${second.url} already exists`)]);
    expect(giveSecrets(second, again.stdout)).toBe(1);
    expect((await operate('nodes', 'list')).stdout).toMatch(/^node +users +capacity +state\n(.*open\n){2}$/);
  },
  STEP_MS,
);

test(
  'a closed node gets no new users, and users show reports the assignment',
  async () => {
    expect((await operate('nodes', 'update', first.url, '--closed')).code).toBe(0);
    user = await newUser();
    const { status, body } = await user.requestToken();
    expect([status, body.api_endpoint]).toEqual([200, `${second.url}/1.5/${body.uid}`]);
    expect((await callStorageNode(body)).status).toBe(200);
    expect(await operateJson('users', 'show', user.email)).toMatchObject({
      uid: body.uid,
      node: second.url,
      retired: false,
    });
    // The lookup is case-insensitive.
    expect(await operateJson('users', 'show', user.mailbox.toUpperCase())).toMatchObject({ uid: body.uid });
    expect((await operate('users', 'show', 'nobody@example.org')).stderr).toMatch(/^unknown user nobody@example.org:/);
    const alone = await operate('users', 'migrate', user.mailbox);
    expect([alone.code, alone.stderr]).toEqual([1, expect.stringContaining('no other node has capacity')]);
    expect((await operate('nodes', 'drain', second.url)).stderr).toContain('no other node has capacity');
    expect((await user.requestToken()).body.uid).toBe(body.uid);
  },
  STEP_MS,
);

test(
  'users pin and users migrate move a user between nodes',
  async () => {
    expect((await operate('users', 'pin', user.mailbox, first.url)).code).toBe(0);
    expect((await user.requestToken()).body.api_endpoint).toContain(first.url);
    expect((await operate('users', 'pin', user.email, NOWHERE)).stderr).toContain(`unknown node ${NOWHERE}`);
    expect((await operate('users', 'migrate', user.email)).code).toBe(0);
    expect((await user.requestToken()).body.api_endpoint).toContain(second.url);
  },
  STEP_MS,
);

test(
  'purge deletes abandoned data after the retention period',
  async () => {
    expect((await operate('purge', '--dry-run')).stdout).toBe('data of 0 users would be deleted\n');
    const store = new DatabaseSync(`${box.dataFolder}/accounts.sqlite`, { timeout: 5000 });
    const { changes } = store.prepare('update users set replaced_at = ? where replaced_at is not null').run(1);
    store.close();
    expect(changes).toBe(2);
    await operate('nodes', 'update', second.url, '--down');
    giveSecrets(first, (await operate('secrets', 'rotate', first.url)).stdout);
    // One of the two data sets is on a node that is down.
    expect(await operateJson('purge')).toEqual({ deleted: 1, forgotten: 0, left: 1, failed: 0 });
    expect(first.deleted).toHaveLength(1);
    await operate('nodes', 'update', second.url, '--no-down');
    const secrets = second.secrets.splice(0);
    expect(await operateJson('purge')).toEqual({ deleted: 0, forgotten: 0, left: 0, failed: 1 });
    second.secrets.push(...secrets);
    // Simulate a proxy without its backend, then a storage node that has no data for the user.
    for (const status of [404, 200]) {
      secondResponse = { status, body: '' };
      expect(await operateJson('purge')).toEqual({ deleted: 0, forgotten: 0, left: 0, failed: 1 });
    }
    secondResponse = { status: 404, headers: { 'x-weave-timestamp': '1700000000.00' }, body: '' };
    expect((await operate('purge')).stdout).toMatch(/^data of 1 users deleted/);
    secondResponse = undefined;
    // Each attempt sent one DELETE, always for the same user.
    expect(second.deleted).toHaveLength(3);
    expect(new Set(second.deleted).size).toBe(1);
  },
  STEP_MS,
);

test(
  'the box runs purge periodically and logs the result',
  async () => {
    const logged: string[] = [];
    const log = pino({}, { write: (line: string) => void logged.push(JSON.parse(line).msg) });
    const { folder } = buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') });
    const program = join(folder, 'picl-idp.js');
    const purging = startPurging({ program, folder: box.dataFolder, log, firstAfterMs: 0 });
    for (const deadline = Date.now() + STEP_MS / 2; logged.length === 0 && Date.now() < deadline;) await sleep(50);
    await purging.stop();
    expect(logged).toEqual([expect.stringMatching(/^data of 0 users deleted/)]);
  },
  STEP_MS,
);

test(
  'nodes drain unassigns all users',
  async () => {
    await operate('nodes', 'update', first.url, '--no-closed');
    expect((await operate('nodes', 'drain', second.url, '--dry-run')).stdout).toMatch(/^\d+ users are on/);
    expect((await operate('nodes', 'drain', second.url, '--per-second', '100')).stdout).toMatch(
      /^1 users were unassigned from/,
    );
    expect((await user.requestToken()).body.api_endpoint).toContain(first.url);
    expect((await operate('nodes', 'remove', second.url)).stderr).toContain('drain and purge it first');
  },
  STEP_MS,
);

test(
  'nodes remove rejects a node with user data even if its load counter is 0',
  async () => {
    const store = new DatabaseSync(`${box.dataFolder}/accounts.sqlite`, { timeout: 5000 });
    store.exec('update nodes set current_load = 0');
    store.close();
    expect((await operate('nodes', 'remove', second.url)).stderr).toContain('has data of 1 users');
  },
  STEP_MS,
);

test(
  'nodes compromise stops new tokens, and existing ones fail once the node drops its old secret',
  async () => {
    await operate('nodes', 'update', second.url, '--no-closed');
    const { body: token } = await user.requestToken();
    const old = await operate('secrets', 'rotate', first.url, '--in', '0');
    giveSecrets(first, old.stdout);
    expect((await callStorageNode(token)).status).toBe(200);
    const compromised = await operate('nodes', 'compromise', first.url);
    expect(compromised.code).toBe(0);
    const moved = await user.requestToken();
    expect([moved.status, moved.body.api_endpoint.startsWith(second.url)]).toEqual([200, true]);
    expect(giveSecrets(first, compromised.stdout)).toBe(1);
    expect((await callStorageNode(token)).status).toBe(401);
    expect((await callStorageNode(moved.body)).status).toBe(200);
  },
  STEP_MS,
);

test(
  'secrets rotate activates the new secret after a single-secret node is reconfigured',
  async () => {
    const rotated = await operate('secrets', 'rotate', second.url);
    expect([rotated.code, rotated.stdout]).toEqual([0, expect.stringContaining('restart it now')]);
    expect(await operateJson('secrets', 'rotate', second.url)).toMatchObject({ signsFrom: null });
    expect((await callStorageNode((await user.requestToken()).body)).status).toBe(200);
    expect((await operate('secrets', 'show', second.url)).stderr).not.toBe('');
    expect(giveSecrets(second, rotated.stdout)).toBe(2);
    second.secrets.shift();
    const isTaken = () => box.logs().includes(`"node":"${second.url}","msg":"a storage node accepted its new secret`);
    await until('the new secret', isTaken, { timeoutMs: STEP_MS / 2, intervalMs: 50 });
    expect(isTaken()).toBe(true);
    expect((await operate('secrets', 'show', second.url)).stderr).toBe('');
  },
  STEP_MS,
);

test(
  'secrets rotate --in 0 activates an already scheduled secret immediately',
  async () => {
    const later = await operateJson('secrets', 'rotate', second.url, '--in', '2');
    expect(Date.parse(later.signsFrom) - Date.now()).toBeGreaterThan(3_600_000);
    // Nodes identify secrets by a timestamp in seconds, so wait for the next second.
    await sleep(1000);
    const now = await operateJson('secrets', 'rotate', second.url, '--in', '0');
    expect(Date.parse(now.signsFrom)).toBeLessThanOrEqual(Date.now());
    const newest = (line: string) => line.split(':').at(-1);
    expect(newest(now.secretsLine)).toBe(newest(later.secretsLine));
  },
  STEP_MS,
);

test(
  'a retired user gets no token',
  async () => {
    const unknown = await operate('users', 'retire', 'nobody@example.org');
    expect([unknown.code, unknown.stderr]).toEqual([1, expect.stringContaining('unknown user nobody@example.org')]);
    expect((await operate('users', 'retire', user.email)).code).toBe(0);
    expect((await user.requestToken()).status).toBe(401);
  },
  STEP_MS,
);

test('commands explain what to do when there is no box and no --dbwriter', async () => {
  const lost = await piclIdp(['nodes', 'list', '--data', '/nowhere']);
  expect([lost.code, lost.stderr]).toEqual([
    1,
    expect.stringContaining('no box has run on /nowhere: start one, or pass --dbwriter'),
  ]);
  expect((await piclIdp(['nodes', 'list', '--dbwriter', 'http://127.0.0.1:1'])).stderr).toContain('--operator-secret');
});
