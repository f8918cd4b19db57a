/** Tests real services in two regions, on a MySQL primary and a replica that lags or has stopped. */

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { runAction } from '../../../../../app/cli/accounts/actions.ts';
import type { AccountsClient } from '../../../../../app/client/client.ts';
import { createLink } from '../../../../../tools/mysql/link.ts';
import { type MysqlPair, REGIONS, startMysqlPair } from '../../../../../tools/mysql/pair.ts';
import { type MysqlServices, startMysqlServices } from '../../../../../tools/prove/mysql/services.ts';
import { regionClient } from '../../../../../tools/prove/services/client.ts';
import {
  createUnverifiedAccount,
  createVerifiedAccount,
  NEXT_PASSWORD,
  PASSWORD,
} from '../../../../../tools/prove/services/fixtures.ts';
import { waitForLastEmail } from '../../../../../tools/prove/services/mailbox.ts';
import { memoryTmpdir } from '../../../../../tools/rigs/memory-tmpdir.ts';
import { eventually, until } from '../../../../../tools/waiting.ts';
import { enroll } from '../../../../support/authenticator.ts';
import { bearer } from '../../../../support/bearer-fetch.ts';

jest.setTimeout(180_000);

const [NEAR, FAR] = REGIONS;
const UNAVAILABLE = { errno: 201 };
/** Deadlines that a loaded host does not miss. */
const PATIENT = Object.fromEntries([
  ['DBWRITER_MYSQL_REQUEST_MS_MAX', '30000'],
  ...['WEBHEAD', 'TOKENSERVER'].flatMap((role) => [
    [`${role}_MYSQL_REQUEST_MS_MAX`, '30000'],
    [`${role}_CALL_MS_MAX`, '30000'],
    [`${role}_MYSQL_REPLICA_WAIT_MS`, '8000'],
  ]),
]);
// Only replication is delayed, so that every response overtakes its write.
const replication = createLink(0);
const commands = createLink(0);
let pair: MysqlPair;
let services: MysqlServices;
let near: AccountsClient;
let far: AccountsClient;

beforeAll(async () => {
  pair = await startMysqlPair(replication, { parent: memoryTmpdir() });
  services = await startMysqlServices(pair, commands, PATIENT);
  near = regionClient(services, NEAR);
  far = regionClient(services, FAR);
  for (const client of [near, far]) await signUp(client);
  replication.delayMs = 150;
}, 900_000);

afterAll(async () => {
  await services?.stop();
  await pair?.stop();
  for (const link of [replication, commands]) link.close();
});

const newEmail = () => `${randomBytes(6).toString('hex')}@example.org`;
const signUp = async (client = far) => ({ ...(await createVerifiedAccount(client, newEmail())), password: PASSWORD });
const heartbeat = async (url: string) => (await fetch(`${url}/__heartbeat__`)).status;

describe('with a replica that is 150 ms behind', () => {
  test('a session works right after sign-up', async () => {
    await expect(far.emailStatus((await signUp()).sessionToken)).resolves.toMatchObject({ verified: true });
  });

  test('a session works right after login', async () => {
    const { sessionToken } = await far.login(await signUp());
    await expect(far.emailStatus(sessionToken)).resolves.toMatchObject({ verified: true });
  });

  test('a session works right after a password change', async () => {
    const changed = await far.changePassword({
      ...(await signUp()),
      oldPassword: PASSWORD,
      newPassword: NEXT_PASSWORD,
    });
    await expect(far.emailStatus(changed?.sessionToken ?? '')).resolves.toMatchObject({ verified: true });
  });

  test('a certificate is signed right after verification', async () => {
    const account = await createUnverifiedAccount(services, far, newEmail());
    await far.verifyEmail(account);
    const publicKey = { algorithm: 'RS', n: '1'.repeat(617), e: '65537' } as const;
    await expect(far.signCertificate(account.sessionToken, { publicKey, durationMs: 60_000 })).resolves.toBeDefined();
  });

  test('a login works right after an unlock', async () => {
    const account = await signUp();
    await far.lockAccount(account);
    await far.sendUnlockCode(account.email);
    const { headers } = await waitForLastEmail(services.mailUrl, account.email);
    await far.unlockAccount({ uid: account.uid, code: headers['x-unlock-code'] ?? '' });
    await expect(far.login(account)).resolves.toMatchObject({ uid: account.uid });
  });

  test('an address is free right after its account is deleted', async () => {
    const { email, password, uid } = await signUp();
    await far.destroyAccount({ email, password });
    expect((await far.createAccount({ email, password })).uid).not.toBe(uid);
  });

  test('a login works right after a second sign-up', async () => {
    const account = { email: newEmail(), password: NEXT_PASSWORD };
    await far.createAccount({ ...account, password: PASSWORD });
    const { uid } = await far.createAccount(account);
    await expect(far.login(account)).resolves.toMatchObject({ uid });
  });

  test('a new device is listed', async () => {
    const { sessionToken } = await signUp();
    const { id } = await far.putDevice(sessionToken, { name: 'laptop', type: 'desktop' });
    expect(await far.devices(sessionToken)).toMatchObject([{ id }]);
  });

  test('a new message is fetched', async () => {
    const headers = { ...bearer('sessionToken', (await signUp()).sessionToken), 'content-type': 'application/json' };
    const call = async (path: string, body?: object) => {
      const request = { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) };
      return (await (await fetch(`${services.urlOf(FAR)}/v1/account/${path}`, request)).json()) as { id?: string };
    };
    const { id } = await call('device', { name: 'laptop', type: 'desktop', availableCommands: { open: 'key' } });
    expect(await call('devices/invoke_command', { target: id, command: 'open', payload: {} })).toEqual({});
    expect(await call('device/commands')).toMatchObject({ messages: [{ data: { command: 'open' } }] });
  });

  test('a signed-out session is rejected', async () => {
    const { sessionToken } = await signUp();
    await far.destroySession(sessionToken);
    await expect(far.sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
  });

  test("the other region's newest session is confirmed at the writer", async () => {
    await expect(far.emailStatus((await signUp(near)).sessionToken)).resolves.toMatchObject({ verified: true });
  });
});

test('the standby dbwriter is healthy, and no dbwriter logs an error', async () => {
  expect(await heartbeat(services.dbwriterUrl(FAR))).toBe(200);
  const lines = readFileSync(join(services.folder, 'log'), 'utf8').split('\n');
  const dbwriterLines = lines.filter((line) => line.includes('"service":"dbwriter"')).join('\n');
  expect(dbwriterLines).toContain('on standby');
  expect(dbwriterLines).not.toContain('"level":50');
});

test('a stopped replica delays no second factor, and lock and sign-out name it', async () => {
  const enrolled = await signUp();
  const locked = await signUp();
  const options = {
    data: '',
    json: false,
    dbwriter: services.dbwriterUrl(NEAR),
    operatorSecret: `file:${join(services.folder, 'data/secrets/operator-dbwriter.json')}`,
  };
  const run = async (name: 'lock' | 'sign-out') => {
    const lines: string[] = [];
    const print = (line: string) => lines.push(line);
    return [await runAction({ name, account: locked.email }, options, { log: print, error: print }), ...lines];
  };
  await pair.query(FAR, 'stop replica sql_thread');
  try {
    expect((await enroll(near, enrolled.sessionToken)).backupCodes).toHaveLength(8);
    const { host } = new URL(pair.server(FAR).settings('webhead').MYSQL_URL);
    const named = [1, expect.stringContaining(`applied, but not confirmed by ${host}, where`)];
    const results = Promise.all([run('lock'), run('sign-out')]);
    await expect(far.login(enrolled)).rejects.toMatchObject(UNAVAILABLE);
    expect(await results).toEqual([named, named]);
    await expect(near.login(locked)).rejects.toMatchObject({ errno: 121 });
  } finally {
    await pair.query(FAR, 'start replica sql_thread');
  }
  expect(await run('lock')).toEqual([0, `${locked.email}: already locked`]);
  await expect(far.sessionStatus(locked.sessionToken)).rejects.toMatchObject({ errno: 110 });
  await eventually(() => expect(far.login(enrolled)).resolves.toMatchObject({ verificationMethod: 'totp-2fa' }));
});

test('a stopped replica acknowledges no write and serves no stale read, and then recovers', async () => {
  const first = await signUp();
  const second = await signUp();
  const kept = await signUp();
  await until('a Sync token', async () => (await services.syncUid(FAR, 'known')) !== undefined);
  await pair.query(FAR, 'stop replica sql_thread');
  await near.destroySession(second.sessionToken);
  await expect(far.destroySession(first.sessionToken)).rejects.toMatchObject(UNAVAILABLE);

  // From now on, writes are not even sent.
  await expect(far.destroyAccount(kept)).rejects.toMatchObject(UNAVAILABLE);
  await expect(near.login(kept)).resolves.toMatchObject({ uid: kept.uid });

  await eventually(() => expect(far.devices(kept.sessionToken)).rejects.toMatchObject(UNAVAILABLE));
  await expect(far.sessionStatus(second.sessionToken)).rejects.toMatchObject({ errno: 110 });
  await expect(far.emailStatus(kept.sessionToken)).resolves.toMatchObject({ verified: true });
  await until('the token server to notice', async () => (await services.syncUid(FAR, 'known')) === undefined, {
    intervalMs: 200,
  });

  // Skips 30 s of the writer's clock.
  await pair.query(NEAR, 'update replication set micros = micros + 30000000');
  await until('the heartbeat to fail', async () => (await heartbeat(services.urlOf(FAR))) === 503, { intervalMs: 200 });

  await pair.query(FAR, 'start replica sql_thread');
  await eventually(() => far.login(kept));
  await until('the heartbeat to pass', async () => (await heartbeat(services.urlOf(FAR))) === 200, { intervalMs: 200 });
});
