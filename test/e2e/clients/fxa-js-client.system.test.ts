/** Runs three unmodified versions of fxa-js-client against a real box. Slow because it uses real scrypt. */

import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { waitForEmails, waitForLastEmail } from '../../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { leakedSecrets } from '../../support/leaked-secrets.ts';

interface JsSession {
  readonly uid: string;
  readonly sessionToken: string;
  readonly keyFetchToken: string;
  readonly unwrapBKey: string;
  readonly verified?: boolean;
}
interface JsKeys {
  readonly kA: string;
  readonly kB: string;
}
/** The API shared by all three versions. Only the newer ones have the device methods. */
interface JsClient {
  signUp(email: string, password: string, options?: object): Promise<JsSession>;
  signIn(email: string, password: string, options?: object): Promise<JsSession>;
  verifyCode(uid: string, code: string): Promise<unknown>;
  recoveryEmailStatus(sessionToken: string): Promise<{ verified: boolean }>;
  accountKeys(keyFetchToken: string, unwrapBKey: string): Promise<JsKeys>;
  passwordChange(email: string, oldPassword: string, newPassword: string, options?: object): Promise<unknown>;
  passwordForgotSendCode(email: string, options?: object): Promise<{ passwordForgotToken: string }>;
  passwordForgotResendCode(email: string, token: string, options?: object): Promise<unknown>;
  passwordForgotVerifyCode(code: string, token: string): Promise<{ accountResetToken: string }>;
  accountReset(email: string, password: string, token: string, options?: object): Promise<unknown>;
  certificateSign(sessionToken: string, publicKey: object, durationMs: number): Promise<{ cert: string }>;
  sessionStatus(sessionToken: string): Promise<unknown>;
  sessionDestroy(sessionToken: string): Promise<unknown>;
  accountDestroy(email: string, password: string): Promise<unknown>;
  accountStatus(uid: string): Promise<{ exists: boolean }>;
  getRandomBytes(): Promise<{ data: string }>;
  accountDevices?(sessionToken: string): Promise<readonly unknown[]>;
  deviceRegister?(sessionToken: string, name: string, type: string, options?: object): Promise<{ id: string }>;
  deviceUpdate?(sessionToken: string, id: string, name: string, options?: object): Promise<unknown>;
  deviceList?(sessionToken: string): Promise<readonly { id: string; name: string; isCurrentDevice: boolean }[]>;
  deviceDestroy?(sessionToken: string, id: string): Promise<unknown>;
}

const require = createRequire(join(process.cwd(), 'package.json'));
const CLIENTS = ['fxa-js-client-0.1', 'fxa-js-client-1.0.8', 'fxa-js-client-1.0.25'] as const;
const HASH_MS = 60_000;
const PASSWORD = 'pässwörd of a real client';
/** One each for sign-up, verification and password change, and two for the reset. */
const MAILS_UP_TO_RESET = 5;

let box: TestBox;
const addresses: string[] = [];
beforeAll(async () => {
  box = await startBox();
}, 90_000);
afterAll(async () => {
  await box?.stop();
}, 60_000);

/** Each test reuses the previous test's account and sessions, because password hashing dominates the run time. */
describe.each(CLIENTS)('%s', (name) => {
  const Client = require(name) as new (url: string, config?: object) => JsClient;
  const client = () => new Client(`${box.accountsUrl}/v1`);
  const codeIn = (html: string, member: string) => new RegExp(`${member}=([A-Za-z0-9]+)`).exec(html)?.[1] ?? '';
  const mixed = `Ana.${randomBytes(6).toString('hex')}@Restmail.test`;
  const lower = mixed.toLowerCase();
  /** Users who sign up with capitals usually omit them later. One client tests the reverse. */
  const [email, inOtherCase] = name === 'fxa-js-client-1.0.8' ? [lower, mixed] : [mixed, lower];
  addresses.push(email);
  let first: JsSession;
  let second: JsSession;
  let keys: JsKeys;

  test(
    'signs up, verifies by email, and gets the same keys on a later login',
    async () => {
      first = await client().signUp(email, PASSWORD, { keys: true, service: 'sync' });
      expect(await client().recoveryEmailStatus(first.sessionToken)).toMatchObject({ verified: false });
      // The oldest client returns the unwrapping key only at login.
      const { keyFetchToken, unwrapBKey = '0'.repeat(64) } = first;
      await expect(client().accountKeys(keyFetchToken, unwrapBKey)).rejects.toMatchObject({ errno: 104 });
      const mail = await waitForLastEmail(box.mailUrl, email);
      expect(mail.headers['x-verify-code']).toBe(codeIn(mail.html, 'code'));
      await client().verifyCode(first.uid, codeIn(mail.html, 'code'));
      expect(await client().recoveryEmailStatus(first.sessionToken)).toMatchObject({ verified: true });
      second = await client().signIn(email, PASSWORD, { keys: true });
      expect(second.verified).toBe(true);
      keys = await client().accountKeys(keyFetchToken, first.unwrapBKey ?? second.unwrapBKey);
      expect(await client().accountKeys(second.keyFetchToken, second.unwrapBKey)).toEqual(keys);
      await expect(client().accountKeys(second.keyFetchToken, second.unwrapBKey)).rejects.toMatchObject({ errno: 110 });
    },
    HASH_MS,
  );

  test('gets errors for a duplicate sign-up and an unknown account', async () => {
    await expect(client().signUp(email, PASSWORD)).rejects.toMatchObject({ errno: 101 });
    await expect(client().signIn(`x${email}`, PASSWORD)).rejects.toMatchObject({ errno: 102 });
  });

  test('gets a certificate for its public key', async () => {
    const { n = '', e = '' } = generateKeyPairSync('rsa', { modulusLength: 2048 }).publicKey.export({ format: 'jwk' });
    const { cert } = await client().certificateSign(second.sessionToken, { algorithm: 'RS', n, e }, 60_000);
    const [, payload = ''] = cert.split('.');
    const host = new URL(box.accountsUrl).host;
    expect(JSON.parse(Buffer.from(payload, 'base64url').toString())).toMatchObject({
      iss: host,
      principal: { email: `${first.uid}@${host}` },
      'public-key': { algorithm: 'RS', n, e },
      'fxa-verifiedEmail': email,
    });
  });

  test('registers, renames, lists and destroys a device, if this version supports devices', async () => {
    const { sessionToken } = first;
    const { accountDevices, deviceRegister, deviceUpdate, deviceList, deviceDestroy } = client();
    if (deviceRegister === undefined || deviceUpdate === undefined) {
      expect(name).toBe('fxa-js-client-0.1');
      expect(await accountDevices?.call(client(), sessionToken)).toEqual([]);
      return;
    }
    const { id } = await deviceRegister.call(client(), sessionToken, 'Laptop', 'desktop');
    await deviceUpdate.call(client(), sessionToken, id, 'Old laptop');
    expect(await deviceList?.call(client(), sessionToken)).toMatchObject([
      { id, name: 'Old laptop', isCurrentDevice: true },
    ]);
    await deviceDestroy?.call(client(), sessionToken, id);
    await expect(client().sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
  });

  test(
    'keeps kB and revokes old sessions on a password change with a different email case',
    async () => {
      await client().passwordChange(inOtherCase, PASSWORD, 'the new password', { keys: true });
      await expect(client().sessionStatus(second.sessionToken)).rejects.toMatchObject({ errno: 110 });
      await expect(client().signIn(email, PASSWORD)).rejects.toMatchObject({ errno: 103 });
      const opened = await client().signIn(email, 'the new password', { keys: true });
      expect(await client().accountKeys(opened.keyFetchToken, opened.unwrapBKey)).toEqual(keys);
    },
    HASH_MS,
  );

  test(
    'keeps kA and replaces kB on a reset with a different email case, and signs in with either case',
    async () => {
      const { passwordForgotToken } = await client().passwordForgotSendCode(inOtherCase, { service: 'sync' });
      await client().passwordForgotResendCode(inOtherCase, passwordForgotToken);
      const mail = await waitForLastEmail(box.mailUrl, email, MAILS_UP_TO_RESET);
      expect(codeIn(mail.html, 'token')).toBe(passwordForgotToken);
      const code = codeIn(mail.html, 'code');
      await expect(client().passwordForgotVerifyCode('0'.repeat(32), passwordForgotToken)).rejects.toMatchObject({
        errno: 105,
        tries: 2,
      });
      const { accountResetToken } = await client().passwordForgotVerifyCode(code, passwordForgotToken);
      await client().accountReset(inOtherCase, 'the password after', accountResetToken);
      for (const typed of [email, inOtherCase]) {
        const opened = await client().signIn(typed, 'the password after', { keys: true });
        const after = await client().accountKeys(opened.keyFetchToken, opened.unwrapBKey);
        expect(after.kA).toBe(keys.kA);
        expect(after.kB).not.toBe(keys.kB);
      }
    },
    HASH_MS,
  );

  test(
    'changes the password with one email case and signs in with the other',
    async () => {
      await client().passwordChange(email, 'the password after', 'the next password');
      second = await client().signIn(inOtherCase, 'the next password');
      expect(second.verified).toBe(true);
    },
    HASH_MS,
  );

  test(
    'permanently destroys a session and an account',
    async () => {
      await client().sessionDestroy(second.sessionToken);
      await expect(client().sessionStatus(second.sessionToken)).rejects.toMatchObject({ errno: 110 });
      await expect(client().accountDestroy(email, PASSWORD)).rejects.toMatchObject({ errno: 103 });
      await client().accountDestroy(email, 'the next password');
      expect(await client().accountStatus(first.uid)).toMatchObject({ exists: false });
      await expect(client().signIn(email, 'the next password')).rejects.toMatchObject({ errno: 102 });
      expect((await client().getRandomBytes()).data).toMatch(/^[0-9a-f]{64}$/);
    },
    HASH_MS,
  );
});

test('no addresses, tokens, keys, codes or passwords appear in the logs', async () => {
  const codes: string[] = [];
  for (const email of addresses)
    for (const { headers } of await waitForEmails(box.mailUrl, email, 0))
      codes.push(...['x-verify-code', 'x-recovery-code'].flatMap((name) => headers[name] ?? []));
  expect(codes.length).toBeGreaterThan(0);
  expect(box.logs()).toContain('/v1/account/create');
  expect(leakedSecrets(box.logs(), [PASSWORD, ...codes])).toEqual([]);
});
