/**
 * Boots the single dev instance from its templates, and tests DNS, certificates and data retention across a
 * replacement, a release and a rollback, and the rejection of releases that lock out existing users.
 */

import { rmSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { SMOKE_CHECKS } from '../../../cli/smoke-test/smoke-test.ts';
import { expectSynced, startDevice } from './mysql/devices.ts';
import { usersOf } from './mysql/helpers.ts';
import { LOCKOUTS, makeChangedRelease } from './two-regions/changed-release.ts';
import { inOperatorShell } from './two-regions/operator-shell.ts';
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

test(
  "a second release replaces the instance and keeps a Firefox's data, and so does its rollback",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const user = await usersOf(rehearsal, 'dev').signUp('us-east-1');
    const options = { accountsUrl: URL, region: 'us-east-1', user };
    const openFirefox = async () => cleanup.adopt(await startDevice(rehearsal, options), (device) => device.stop());
    const first = await openFirefox();
    await first.call('save', 'before');
    await first.call('sync');
    const { root, assembly } = await makeChangedRelease('start', "process.title = 'the next release';");
    cleanup.defer(() => rmSync(root, { recursive: true, force: true }));
    const original = await readState();

    expect(await rehearsal.console('deploy', '--assembly', assembly)).toMatchObject({
      code: 0,
      stderr: '',
      stdout: expect.stringContaining(`us-east-1 passed: ${SMOKE_CHECKS.join(', ')}`),
    });
    const released = await readState();
    expect(released.instance).not.toBe(original.instance);
    expect(released.release).not.toBe(original.release);
    // The first Firefox has not synced since, so it cannot have uploaded its data again.
    const second = await openFirefox();
    expect(await second.call('find', 'before')).toMatchObject({ bookmarks: ['before'] });

    expect(await rehearsal.console('deploy', '--rollback')).toMatchObject({ code: 0, stderr: '' });
    const restored = await readState();
    expect(restored.instance).not.toBe(released.instance);
    expect(restored.release).toBe(original.release);
    await second.call('save', 'after');
    await expectSynced('after', { from: second, to: first });
  },
  START_TIMEOUT_MS,
);

test.each(LOCKOUTS)(
  'a release with $change is rolled back, and a user from before can sync',
  async ({ place, statement, cause }) => {
    using cleanup = new DisposableStack();
    const clients = usersOf(rehearsal, 'dev');
    const user = await clients.signUp('us-east-1');
    const modified = await clients.storeRecord('us-east-1', user);
    const { root, assembly } = await makeChangedRelease(place, statement);
    cleanup.defer(() => rmSync(root, { recursive: true, force: true }));
    const { release } = await readState();

    const { code, stdout, stderr } = await rehearsal.console('deploy', '--assembly', assembly);
    expect(stderr).toMatch(
      new RegExp(`was rolled back to the previous release: the smoke test failed in us-east-1: ${cause}`),
    );
    expect(code).toBe(1);
    expect(stdout).toMatch(
      /smoke-test the restored release.*passed: [^\n]*invitation link[^\n]*authenticator[^\n]*Android[^\n]*recovery key[^\n]*old reset code[^\n]*upload/s,
    );
    expect(await readState()).toMatchObject({ release });
    await clients.expectIntact('us-east-1', user);
    expect(await clients.readRecord('us-east-1', user)).toMatchObject({ payload: user.email, modified });
    const accounts = await inOperatorShell(rehearsal, '2>&1 node bin/picl-idp.cjs accounts list --environment dev');
    expect(accounts).toContain(user.email);
    expect(accounts).not.toContain('existing-user');
  },
  START_TIMEOUT_MS,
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

async function readState(): Promise<{ readonly instance: string | undefined; readonly release: string }> {
  const { stdout } = await rehearsal.exec('client', 'curl', '--silent', `${URL}/__version__`);
  return { instance: await instanceId(), release: JSON.parse(stdout).release };
}

async function instanceId(): Promise<string | undefined> {
  return (await rehearsal.status()).machines.find(({ name }) => name === MACHINE)?.instanceId;
}

async function certificateSerial(): Promise<string> {
  const show = `openssl s_client -connect ${new globalThis.URL(URL).host}:443 </dev/null 2>/dev/null | openssl x509 -noout -serial`;
  return (await rehearsal.exec('client', 'sh', '-c', show)).stdout.trim();
}
