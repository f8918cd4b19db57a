/**
 * Tests that a crashed or hung service fails only the requests that depend on it. The `box.unavailable` benchmark
 * measures how quickly they fail.
 */

import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { eventually } from '../../../tools/waiting.ts';

const START_MS = 180_000;
const PASSWORD = 'a password without neighbours';
const PUBLIC_KEY = { algorithm: 'RS', n: '1'.repeat(617), e: '65537' } as const;
const UNAVAILABLE = { errno: 201, statusCode: 503, extras: { retryAfter: expect.any(Number) } };

let box: TestBox;
let client: ReturnType<typeof createAccountsClient>;
/** A client with the default retries, like a real one. */
let retryingClient: typeof client;
let email: string;
let sessionToken: string;
let deviceId: string;
beforeAll(async () => {
  box = await startBox({ isInMemory: true, parameters: ['--separate-processes'] });
  client = createAccountsClient({ url: box.accountsUrl, retriesMax: 0 });
  email = `${randomBytes(6).toString('hex')}@example.org`;
  // On a busy host, the first password hash may time out in the queue.
  retryingClient = createAccountsClient({ url: box.accountsUrl });
  ({ sessionToken } = await retryingClient.createAccount({ email, password: PASSWORD, preVerified: true }));
  deviceId = (await retryingClient.putDevice(sessionToken, { name: 'device', type: 'desktop' })).id;
}, START_MS);
afterAll(async () => {
  await box?.stop();
}, START_MS);

const sign = () => client.signCertificate(sessionToken, { publicKey: PUBLIC_KEY, durationMs: 60_000 });
const login = () => client.login({ email, password: PASSWORD });
const write = () => client.putDevice(sessionToken, { id: deviceId, name: 'device' });

/**
 * `gone` kills the process repeatedly during the test. `hanging` suspends it, so it accepts connections but never
 * responds.
 */
describe.each(['gone', 'hanging'] as const)('while the dbwriter is %s', (way) => {
  test(
    'reads and signing succeed, writes and logins fail, and the service recovers',
    async () => {
      await withOutage(box, { role: 'dbwriter', way }, async () => {
        await eventually(() => client.emailStatus(sessionToken));
        await eventually(() => client.devices(sessionToken));
        await eventually(sign);
        await expect(write()).rejects.toMatchObject(UNAVAILABLE);
        await expect(login()).rejects.toMatchObject(UNAVAILABLE);
      });
      await eventually(write);
    },
    START_MS,
  );
});

describe.each(['gone', 'hanging'] as const)('while the keysigner is %s', (way) => {
  test(
    'reads and writes succeed, signing fails, and the service recovers',
    async () => {
      await withOutage(box, { role: 'keysigner', way }, async () => {
        await eventually(() => client.emailStatus(sessionToken));
        await eventually(write);
        await expect(sign()).rejects.toMatchObject(UNAVAILABLE);
      });
      await eventually(sign);
    },
    START_MS,
  );
});

describe.each(['gone', 'hanging'] as const)('while the stretcher is %s', (way) => {
  test(
    'requests without a password succeed',
    async () => {
      await withOutage(box, { role: 'stretcher', way }, async () => {
        await eventually(() => client.emailStatus(sessionToken));
        await eventually(write);
        await eventually(sign);
        if (way === 'gone') await expect(login()).rejects.toMatchObject(UNAVAILABLE);
      });
      await eventually(login);
    },
    START_MS,
  );
});

describe.each(['gone', 'hanging'] as const)('while the mail server is %s', (way) => {
  test(
    'sign-up, email requests and password changes still succeed',
    async () => {
      const other = `${randomBytes(6).toString('hex')}@example.org`;
      await withOutage(box, { role: 'mail-sink', way }, async () => {
        const created = await retryingClient.createAccount({ email: other, password: PASSWORD });
        await eventually(() => client.resendVerifyCode(created.sessionToken));
        await eventually(() => client.sendForgotCode(email));
        await retryingClient.changePassword({ email, oldPassword: PASSWORD, newPassword: `${PASSWORD} 2` });
      });
      const opened = await retryingClient.login({ email, password: `${PASSWORD} 2` });
      await retryingClient.changePassword({ email, oldPassword: `${PASSWORD} 2`, newPassword: PASSWORD });
      sessionToken = (await retryingClient.login({ email, password: PASSWORD })).sessionToken;
      expect(opened.verified).toBe(true);
    },
    START_MS,
  );
});

/** Runs `work` while a role is killed or suspended. */
async function withOutage(
  { processes }: TestBox,
  { role, way }: { role: string; way: 'gone' | 'hanging' },
  work: () => Promise<void>,
): Promise<void> {
  const find = async () => (await processes()).filter(({ command }) => command.includes(`/${role}.js`));
  const signal = (pid: number, name: NodeJS.Signals) => {
    try {
      process.kill(pid, name);
    } catch {
      // The process has already exited.
    }
  };
  if (way === 'hanging') {
    // The process may still be restarting after the previous test.
    let hanging = await find();
    while (hanging.length === 0) {
      await new Promise((resolve) => setTimeout(resolve, 20));
      hanging = await find();
    }
    for (const { pid } of hanging) signal(pid, 'SIGSTOP');
    await work().finally(() => {
      for (const { pid } of hanging) signal(pid, 'SIGCONT');
    });
    return;
  }
  let killing = true;
  const killer = (async () => {
    while (killing) {
      for (const { pid } of await find()) signal(pid, 'SIGKILL');
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  })();
  await new Promise((resolve) => setTimeout(resolve, 100));
  await work().finally(() => {
    killing = false;
  });
  await killer;
}
