/** Tests that a service reloads its Cassandra credentials during a rotation. */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import driver from 'cassandra-driver';
import type { Log } from '../../../../app/platform/log/log.ts';
import { openRoleLogin, type RoleLogin } from '../../../../app/storage/cassandra/role-login.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const NODE = '198.18.1.1:9042';
const OTHER_NODE = '198.18.1.2:9042';
const REFUSED = Object.assign(new Error('Provided username webhead and/or password are incorrect'), {
  name: 'AuthenticationError',
});
const UNREADABLE = Object.assign(new Error('Unable to perform authentication: no quorum'), {
  name: 'AuthenticationError',
});
const UNTRUSTED = Object.assign(new Error('unable to verify the first certificate'), {
  code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
});

let folder: string;
let lines: string[];
let now: number;
beforeEach(() => {
  folder = tempDir();
  lines = [];
  now = 0;
});

const caPem = (name: string) => `-----BEGIN CERTIFICATE-----\n${name}`;
const write = (password: string, { file = 'webhead.json', by = 'first' } = {}) =>
  writeFile(join(folder, file), JSON.stringify({ username: 'webhead', password, authorityPem: caPem(by) }), {
    mode: 0o600,
  });
const writePrevious = (password: string) => write(password, { file: 'webhead.json.previous' });

function open(): Promise<RoleLogin> {
  const write = (fields: object | string, message?: string) => void lines.push(message ?? String(fields));
  const log = { info: write, warn: write, error: write, fatal: write } as Log;
  return openRoleLogin({ driver, reference: `file:${join(folder, 'webhead.json')}`, log, now: () => now });
}

/** Returns the credentials that a new connection would send. */
function sent({ provider }: RoleLogin, endpoint = NODE): string {
  let text = '';
  provider.newAuthenticator(endpoint, '').initialResponse((_error: unknown, token: Buffer) => {
    text = String(token).replaceAll('\0', ' ').trim();
  });
  return text;
}

test('falls back to the previous password until Cassandra has the new one', async () => {
  await writePrevious('old');
  await write('new');
  const login = await open();
  expect(sent(login)).toBe('webhead new');
  login.reportFailure(NODE, REFUSED);
  expect(await login.version()).toBe(1);
  expect(sent(login)).toBe('webhead old');
  now += 60_000;
  login.reportFailure(NODE, REFUSED);
  expect(await login.version()).toBe(2);
  expect(sent(login)).toBe('webhead new');
  expect(lines).toEqual([
    'Cassandra rejected the newest credentials: trying the previous version of the secret',
    'Cassandra rejected the previous credentials: trying the newest version of the secret',
  ]);
});

test('picks up a rotated password after a rejection', async () => {
  await write('old');
  const login = await open();
  expect(sent(login)).toBe('webhead old');
  await writePrevious('old');
  await write('new');
  expect(sent(login)).toBe('webhead old');
  login.reportFailure(NODE, REFUSED);
  await login.version();
  expect(sent(login)).toBe('webhead new');
});

test('switches only once when several nodes reject the same password', async () => {
  await writePrevious('old');
  await write('new');
  const login = await open();
  for (const endpoint of [NODE, OTHER_NODE]) sent(login, endpoint);
  login.reportFailure(NODE, REFUSED);
  await login.version();
  now += 60_000;
  login.reportFailure(OTHER_NODE, REFUSED);
  expect(await login.version()).toBe(1);
  expect(sent(login)).toBe('webhead old');
});

test('keeps the credentials if authentication is unavailable or there is no alternative', async () => {
  await write('only');
  const login = await open();
  sent(login);
  login.reportFailure(NODE, UNREADABLE);
  login.reportFailure(NODE, REFUSED);
  expect(await login.version()).toBe(0);
  expect(lines).toEqual([]);
});

test('reloads the CA after an untrusted certificate', async () => {
  await write('password');
  const login = await open();
  await write('password', { by: 'first and second' });
  expect(login.caCertificates()).toBe(caPem('first'));
  login.reportFailure(NODE, UNTRUSTED);
  expect(await login.version()).toBe(1);
  expect(login.caCertificates()).toBe(caPem('first and second'));
});

test('keeps the credentials and logs an error if the secret cannot be reloaded', async () => {
  await write('password');
  const login = await open();
  await rm(join(folder, 'webhead.json'));
  sent(login);
  login.reportFailure(NODE, REFUSED);
  expect(await login.version()).toBe(0);
  expect(sent(login)).toBe('webhead password');
  expect(lines).toEqual(['cannot reload the Cassandra secret: using the last known credentials']);
});
