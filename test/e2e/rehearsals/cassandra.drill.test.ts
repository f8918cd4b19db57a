/**
 * Runs the Cassandra maintenance commands on loadtest as on AWS. It then moves the accounts to MySQL by the steps in
 * docs/operations/aurora.md. The tests run in order.
 */

import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { until } from '../../../tools/waiting.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { documentedCommands, usersOf } from './mysql/helpers.ts';
import type { SyncingUser } from './mysql/user.ts';
import { addShapeField, projectWith } from './two-regions/changed-release.ts';
import { FIRST_REGION, SECOND_REGION } from './two-regions/helpers.ts';
import { inOperatorShell } from './two-regions/operator-shell.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from './two-regions/rehearsal.ts';

jest.setTimeout(2 * START_TIMEOUT_MS);

const SLOW_POLLING = { timeoutMs: 240_000, intervalMs: 2000 };

let root = '';
let rehearsal: TestRehearsal;
let clients: ReturnType<typeof usersOf>;
const users: SyncingUser[] = [];

beforeAll(async () => {
  root = projectWith('loadtest');
  rehearsal = await startRehearsal('loadtest', [], root);
  clients = usersOf(rehearsal, 'loadtest');
});
afterAll(async () => {
  await rehearsal?.stop();
  rmSync(root, { recursive: true, force: true });
});

const piclIdp = (command: string) => inOperatorShell(rehearsal, `node bin/picl-idp.cjs ${command}`);
const accounts = () => piclIdp(`ring cql $E --execute 'SELECT uid, state, generation FROM picl_claims.accounts'`);
const signUp = () =>
  until('a sign-up', async () => (await rehearsal.console('sign-up', 'us-east-1')).code === 0, SLOW_POLLING);

/** @returns the name of the new backup. */
async function backUp(): Promise<string> {
  expect(await rehearsal.console('backup')).toMatchObject({ code: 0, stderr: '' });
  return JSON.parse(await piclIdp('ring restore $E --json')).backups.at(-1).name;
}

describe('an operator', () => {
  test('replaces the volume of a node and rebuilds its data, after which doctor passes', async () => {
    expect(await piclIdp('ring replace $E --node ring-5 --new-volume --yes')).toMatch(/rebuilt ring-5$/);
    expect(await piclIdp(`doctor $E --assembly ${rehearsal.assembly}`)).toMatch(
      /Cassandra nodes: 6 are sending heartbeats/,
    );
  });

  test('restores one node from its snapshot', async () => {
    const backup = await backUp();
    await signUp();
    const restored = await piclIdp(`ring restore $E --node ring-2 --backup ${backup} --yes`);
    expect(restored).toMatch(/restored ring-2$/);
    expect(await piclIdp(`doctor $E --assembly ${rehearsal.assembly}`)).toMatch(
      /Cassandra nodes: 6 are sending heartbeats/,
    );
  });

  test('restores the whole cluster from snapshots, after which sign-ups work', async () => {
    await signUp();
    const before = await accounts();
    const backup = await backUp();
    await piclIdp(`ring cql $E --execute 'TRUNCATE picl_claims.accounts'`);
    await piclIdp(`ring restore $E --all --backup ${backup} --yes`);
    expect(await accounts()).toBe(before);
    await signUp();
  });
});

const [copy = '', open = ''] = documentedCommands('### 2. Move the accounts', 'docs/operations/aurora.md');

const addField = (field: string) => addShapeField(root, 'loadtest', field);

async function deploy(...options: string[]): Promise<void> {
  const { code, stdout, stderr } = await rehearsal.console('deploy', ...options);
  if (code !== 0) throw new Error(stdout + stderr);
}

test('MySQL is added while Cassandra serves', async () => {
  for (const region of [FIRST_REGION, SECOND_REGION]) users.push(await clients.signUp(region));
  addField(`mysql: ${JSON.stringify(mysqltest.shape.twoRegions.mysql)}`);
  await deploy();
  users.push(await clients.signUp(FIRST_REGION));
});

test('during the move, users keep syncing but cannot sign in', async () => {
  const expectPaused = async () => {
    for (const user of users) await clients.expectSyncing(SECOND_REGION, user);
    await expect(clients.signIn(FIRST_REGION, users[0] as SyncingUser)).rejects.toThrow('503');
  };
  addField("store: 'mysql'");
  expect(await inOperatorShell(rehearsal, copy)).toContain('The copy is verified');
  await expectPaused();
  await deploy('--cdk');
  await expectPaused();
});

test('afterwards, every user has the same keys, session and Sync uid, and a new user gets a new uid', async () => {
  expect(await inOperatorShell(rehearsal, open)).toContain('The accounts are in the Aurora database');
  for (const region of [FIRST_REGION, SECOND_REGION])
    for (const user of users) await clients.expectIntact(region, user);
  users.push(await clients.signUp(SECOND_REGION));
  expect(new Set(users.map(({ syncUid }) => syncUid)).size).toBe(4);
});

test('no instance calls anything that its role does not allow', async () =>
  expect((await rehearsal.status()).refused).toEqual([]));
