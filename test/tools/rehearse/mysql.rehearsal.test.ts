/** Boots mysqltest, loses the region with the writer, and follows the runbook. The tests run in order. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { until } from '../../support/until.ts';
import { documentedCommands, usersOf } from './mysql/helpers.ts';
import type { SyncingUser } from './mysql/user.ts';
import { FIRST_REGION, heartbeatSucceeds, runConsole, SECOND_REGION } from './two-regions/helpers.ts';
import { inOperatorShell } from './two-regions/operator-shell.ts';
import { openRehearsal, START_TIMEOUT_MS, type TestRehearsal } from './two-regions/rehearsal.ts';

jest.setTimeout(2 * START_TIMEOUT_MS);

let rehearsal: TestRehearsal;
let clients: ReturnType<typeof usersOf>;
const users: SyncingUser[] = [];

beforeAll(async () => {
  rehearsal = await openRehearsal('mysqltest');
  clients = usersOf(rehearsal, 'mysqltest');
});
afterAll(() => rehearsal?.stop());

/** @param writer the region that gets the writer. */
const followRunbook = (heading: string, writer: string, options = '') =>
  inOperatorShell(rehearsal, `E=mysqltest W=${writer}\n${documentedCommands(`#### ${heading}`)[0]} ${options}`);

test('users sign up in both regions, and each region serves all of them', async () => {
  for (const region of [FIRST_REGION, SECOND_REGION]) users.push(await clients.signUp(region));
  for (const region of [FIRST_REGION, SECOND_REGION])
    for (const user of users) await clients.expectSyncing(region, user);
});

test('without the primary region, users keep syncing but cannot sign in', async () => {
  await runConsole(rehearsal, 'lose', FIRST_REGION);
  for (const user of users) {
    await clients.expectSyncing(SECOND_REGION, user);
    await expect(clients.signIn(SECOND_REGION, user)).rejects.toThrow('503');
  }
});

test('after the promotion, users sign in again', async () => {
  expect(await followRunbook('Promote the other region', SECOND_REGION, '--yes')).toContain('now has the writer');
  for (const user of users) await clients.expectIntact(SECOND_REGION, user);
});

test('the old region rejoins as a replica, and gets the writer back', async () => {
  await runConsole(rehearsal, 'heal');
  const isBack = async () =>
    (await heartbeatSucceeds(rehearsal, `https://${FIRST_REGION}.accounts.mysqltest.idp.example.org`)) &&
    (await rehearsal.status()).machines.every(({ health }) => health === 'healthy');
  await until('the old region to serve', isBack, { timeoutMs: 600_000, everyMs: 5000 });
  users.push(await clients.signUp(FIRST_REGION));
  expect(await followRunbook('Move the MySQL writer', FIRST_REGION)).toContain('now has the writer');
  for (const user of users) await clients.expectIntact(FIRST_REGION, user);
  expect(new Set(users.map(({ syncUid }) => syncUid)).size).toBe(3);
});

test('no instance calls anything that its role does not allow', async () =>
  expect((await rehearsal.status()).refused).toEqual([]));
