/**
 * Boots the single dev instance from its templates, and tests DNS, certificates and data retention across a
 * replacement.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { usersOf } from './mysql/helpers.ts';
import { openRehearsal, START_TIMEOUT_MS, type TestRehearsal } from './two-regions/rehearsal.ts';
import { failures, signUpTestUser, withUserTraffic } from './two-regions/traffic.ts';

/** The time for an instance to attach its volume and address and obtain certificates on a busy host. */
const MACHINE_TIMEOUT_MS = 300_000;
const URL = 'https://accounts.dev.idp.example.org';
const MACHINE = 'box.us-east-1';

let rehearsal: TestRehearsal;
beforeAll(async () => {
  rehearsal = await openRehearsal('dev');
}, START_TIMEOUT_MS);
afterAll(() => rehearsal?.stop(), START_TIMEOUT_MS);

test(
  'an account, a Sync record and the TLS certificate survive the replacement of the instance',
  async () => {
    const user = await signUpTestUser(rehearsal, 'dev.idp.example.org');
    const clients = usersOf(rehearsal, 'dev');
    const modified = await clients.storeRecord('us-east-1', user);
    const certificate = await certificateSerial();
    const before = await instanceId();

    await rehearsal.console('kill', MACHINE);
    while ((await instanceId()) === before) await wait(1000);
    await waitForHeartbeat();

    expect(failures(await withUserTraffic(rehearsal, user, () => wait(1000)))).toEqual([]);
    expect(await clients.readRecord('us-east-1', user)).toMatchObject({ payload: user.email, modified });
    // Public CAs limit the certificates per name and week, so the certificate must be reused.
    expect(await certificateSerial()).toBe(certificate);
  },
  2 * MACHINE_TIMEOUT_MS,
);

test('the instance role allows every AWS call that the instance makes', async () => {
  expect((await rehearsal.status()).refused).toEqual([]);
});

async function waitForHeartbeat(): Promise<void> {
  const deadline = Date.now() + MACHINE_TIMEOUT_MS;
  const curl = ['curl', '--silent', '--show-error', '--fail', '--max-time', '5', `${URL}/__heartbeat__`];
  for (;;) {
    const { code, stderr } = await rehearsal.exec('client', ...curl);
    if (code === 0) return;
    if (Date.now() > deadline) throw new Error(`${URL} does not respond: ${stderr}`);
    await wait(1000);
  }
}

async function instanceId(): Promise<string | undefined> {
  return (await rehearsal.status()).machines.find(({ name }) => name === MACHINE)?.instanceId;
}

async function certificateSerial(): Promise<string> {
  const show = `openssl s_client -connect ${new globalThis.URL(URL).host}:443 </dev/null 2>/dev/null | openssl x509 -noout -serial`;
  return (await rehearsal.exec('client', 'sh', '-c', show)).stdout.trim();
}
