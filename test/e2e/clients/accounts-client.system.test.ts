/**
 * Runs the client library against a real box, and checks certificates with an independent verifier. Slow because it
 * uses real scrypt.
 */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { makeBackedAssertion, makeBrowserIdKeyPair } from '../../../app/client/browserid.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { deriveTokenKeys } from '../../../app/client/onepw.ts';
import { waitForLastEmail } from '../../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { openVerifier } from '../../../tools/rigs/browserid-library.ts';
import { installEnvironment } from '../../../tools/test-environment.ts';
import { leakedSecrets } from '../../support/leaked-secrets.ts';

const PASSWORD = 'pässwörd of our own client';
const NEW_PASSWORD = 'the next pässwörd';
const AUDIENCE = 'https://token.example.org';
const STEP_MS = 60_000;

let box: TestBox;
const secrets: string[] = [PASSWORD, NEW_PASSWORD];
beforeAll(async () => {
  box = await startBox();
}, 90_000);
afterAll(async () => {
  await box?.stop();
}, STEP_MS);

const client = () => createAccountsClient({ url: box.accountsUrl });
const address = () => `Own.${randomBytes(6).toString('hex')}@restmail.test`;
const mailOf = async (email: string, count: number) => {
  const mail = await waitForLastEmail(box.mailUrl, email, count);
  const code = mail.headers['x-verify-code'] ?? mail.headers['x-recovery-code'] ?? mail.headers['x-unlock-code'] ?? '';
  if (code !== '') secrets.push(code);
  return { code, headers: mail.headers, html: mail.html };
};
const signUp = async () => {
  const email = address();
  return { email, ...(await client().createAccount({ email, password: PASSWORD, preVerified: true })) };
};

describe('an account', () => {
  test(
    'is created with keys, verified by email, queried and deleted',
    async () => {
      const email = address();
      expect(await client().accountExists(email)).toBe(false);
      const made = await client().createAccount({ email, password: PASSWORD, keys: true, service: 'sync' });
      expect(made).toMatchObject({ verified: false, keyFetchToken: expect.stringMatching(/^[0-9a-f]{64}$/) });
      const { uid, sessionToken, keyFetchToken = '', unwrapBkey } = made;
      expect(await client().emailStatus(sessionToken)).toMatchObject({ email, verified: false });
      await expect(client().fetchKeys({ keyFetchToken, unwrapBkey })).rejects.toMatchObject({ errno: 104 });

      const { code, headers } = await mailOf(email, 1);
      expect(headers).toMatchObject({ 'x-uid': uid, 'x-service-id': 'sync' });
      await client().resendVerifyCode(sessionToken, { service: 'sync' });
      expect((await mailOf(email, 2)).code).toBe(code);
      await expect(client().verifyEmail({ uid, code: '0'.repeat(32) })).rejects.toMatchObject({ errno: 105 });
      await client().verifyEmail({ uid, code });
      const keys = await client().fetchKeys({ keyFetchToken, unwrapBkey });
      expect(keys).toEqual({
        kA: expect.stringMatching(/^[0-9a-f]{64}$/),
        kB: expect.stringMatching(/^[0-9a-f]{64}$/),
      });

      expect(await client().accountExists(email.toLowerCase())).toBe(true);
      expect(await client().accountStatus(uid)).toEqual({ exists: true });
      expect(await client().profile(sessionToken)).toMatchObject({ email });
      await client().destroyAccount({ email, password: PASSWORD });
      expect(await client().accountStatus(uid)).toEqual({ exists: false });
      await expect(client().emailStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
    },
    STEP_MS,
  );

  test(
    'is locked and unlocked by email while its session stays valid',
    async () => {
      const { email, uid, sessionToken } = await signUp();
      await expect(client().sendUnlockCode(email)).rejects.toMatchObject({ errno: 122 });
      await client().lockAccount({ email, password: PASSWORD });
      await expect(client().login({ email, password: PASSWORD })).rejects.toMatchObject({ errno: 121 });
      expect(await client().sessionStatus(sessionToken)).toMatchObject({ uid });
      await client().sendUnlockCode(email);
      await client().unlockAccount({ uid, code: (await mailOf(email, 1)).code });
      expect(await client().login({ email, password: PASSWORD })).toMatchObject({ uid, verified: true });
    },
    STEP_MS,
  );
});

describe('a password', () => {
  test(
    'change keeps the keys and replaces the session, even with a different email case',
    async () => {
      const { email, sessionToken } = await signUp();
      const opened = await client().login({ email, password: PASSWORD, keys: true });
      const keys = await client().fetchKeys({ keyFetchToken: '', ...opened });
      const changed = await client().changePassword({
        email: email.toUpperCase(),
        oldPassword: PASSWORD,
        newPassword: NEW_PASSWORD,
        sessionToken,
        keys: true,
      });
      expect(changed).toMatchObject({ uid: opened.uid, verified: true });
      if (changed === undefined) throw new Error('no session');
      expect(await client().fetchKeys({ keyFetchToken: '', ...changed })).toEqual(keys);
      await expect(client().sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
      await expect(client().login({ email, password: PASSWORD })).rejects.toMatchObject({ errno: 103 });
    },
    STEP_MS,
  );

  test(
    'reset keeps kA and replaces kB, and wrong codes do not revoke the link',
    async () => {
      const { email } = await signUp();
      const before = await client().login({ email, password: PASSWORD, keys: true });
      const keysBefore = await client().fetchKeys({ keyFetchToken: '', ...before });

      const spent = await client().sendForgotCode(email);
      await mailOf(email, 1);
      for (const tries of [2, 1, 0]) {
        const guess = client().verifyForgotCode(spent.passwordForgotToken, '0'.repeat(32));
        await expect(guess).rejects.toMatchObject({ errno: 105, extras: { tries } });
      }
      expect(await client().forgotStatus(spent.passwordForgotToken)).toMatchObject({ tries: 0 });

      const { passwordForgotToken, ttl, codeLength, tries } = await client().sendForgotCode(email);
      // The remaining time is lower on a busy host.
      expect({ ttl, codeLength, tries }).toEqual({ ttl: expect.closeTo(3600, -2), codeLength: 16, tries: 3 });
      const { code } = await mailOf(email, 2);
      await client().resendForgotCode(passwordForgotToken, email);
      expect((await mailOf(email, 3)).code).toBe(code);
      expect(await client().forgotStatus(passwordForgotToken)).toMatchObject({ tries: 3 });
      const accountResetToken = await client().verifyForgotCode(passwordForgotToken, code);
      const reset = { accountResetToken, email, newPassword: NEW_PASSWORD, wantsSession: true, keys: true };
      const after = await client().resetAccount(reset);
      if (after === undefined) throw new Error('no session');
      const keysAfter = await client().fetchKeys({ keyFetchToken: '', ...after });
      expect(keysAfter.kA).toBe(keysBefore.kA);
      expect(keysAfter.kB).not.toBe(keysBefore.kB);
      await expect(client().resetAccount(reset)).rejects.toMatchObject({ errno: 110 });
    },
    STEP_MS,
  );
});

describe('sessions and devices', () => {
  test(
    'a session can revoke other sessions only of its own account',
    async () => {
      const mine = await signUp();
      const other = await client().login({ email: mine.email, password: PASSWORD });
      const stranger = await signUp();
      const idOf = (token: string) => deriveTokenKeys('sessionToken', token).id;
      const theft = client().destroySession(mine.sessionToken, idOf(stranger.sessionToken));
      await expect(theft).rejects.toMatchObject({ errno: 110 });
      await client().destroySession(mine.sessionToken, idOf(other.sessionToken));
      await expect(client().sessionStatus(other.sessionToken)).rejects.toMatchObject({ errno: 110 });
      expect(await client().sessionStatus(mine.sessionToken)).toMatchObject({ uid: mine.uid });
      expect(await client().sessionStatus(stranger.sessionToken)).toMatchObject({ uid: stranger.uid });
    },
    STEP_MS,
  );

  test(
    'a device can be registered, updated, listed and removed',
    async () => {
      const { email, sessionToken } = await signUp();
      // The service will push to this device, so use a host that cannot resolve.
      const { id } = await client().putDevice(sessionToken, {
        name: 'Läptop',
        type: 'desktop',
        pushCallback: 'https://push.invalid/x',
      });
      const phone = await client().login({ email, password: PASSWORD });
      await client().putDevice(phone.sessionToken, { name: 'Phone', type: 'mobile' });
      await expect(client().putDevice(phone.sessionToken, { name: 'Second', type: 'mobile' })).rejects.toMatchObject({
        errno: 124,
      });
      await client().putDevice(sessionToken, { id, name: 'Old laptop' });
      expect(await client().devices(phone.sessionToken)).toEqual(
        expect.arrayContaining([
          expect.objectContaining({ id, name: 'Old laptop', isCurrentDevice: false }),
          expect.objectContaining({ name: 'Phone', isCurrentDevice: true, pushCallback: null }),
        ]),
      );
      await expect(
        client().notifyDevices(sessionToken, { to: 'all', payload: { command: 'of no schema' } }),
      ).rejects.toMatchObject({ errno: 107 });
      await client().destroyDevice(phone.sessionToken, id);
      await expect(client().sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
      await expect(client().destroyDevice(phone.sessionToken, id)).rejects.toMatchObject({ errno: 123 });
    },
    STEP_MS,
  );

  test('random bytes are new each time', async () => {
    const [first, second] = await Promise.all([client().randomBytes(), client().randomBytes()]);
    expect(first).toMatch(/^[0-9a-f]{64}$/);
    expect(second).not.toBe(first);
  });
});

describe('a certificate, checked by the verifier that relying services use,', () => {
  const verify = (assertion: string, options: { audience?: string; now?: Date } = {}) =>
    new Promise((resolve, reject) =>
      openVerifier().verify(
        {
          assertion,
          audience: AUDIENCE,
          ...options,
          // The verifier fetches https://issuer/, but a local box serves only HTTP. Nothing else is stubbed.
          httpRequest: (domain, path, answer) => {
            fetch(`http://${domain}${path}`).then(async (response) =>
              answer(null, response.status, Object.fromEntries(response.headers), await response.text()),
            );
          },
        },
        (error, verified) => (error ? reject(new Error(String(error))) : resolve(verified)),
      ),
    );

  const certify = async () => {
    const account = await signUp();
    const pair = await makeBrowserIdKeyPair();
    const signing = { publicKey: pair.publicKey, durationMs: 3_600_000 };
    return { account, pair, certificate: await client().signCertificate(account.sessionToken, signing) };
  };

  test(
    'backs an assertion only for its audience and until it expires',
    async () => {
      const { account, pair, certificate } = await certify();
      const { host } = new URL(box.accountsUrl);
      const expiresAt = Date.now() + 60_000;
      const assertion = await makeBackedAssertion(pair, { certificate, audience: AUDIENCE, expiresAt });
      expect(await verify(assertion)).toMatchObject({
        audience: AUDIENCE,
        email: `${account.uid}@${host}`,
        issuer: host,
        idpClaims: {
          'fxa-verifiedEmail': account.email,
          'fxa-lastAuthAt': account.authAt,
          'fxa-generation': expect.any(Number),
          'fxa-keysChangedAt': expect.any(Number),
        },
      });
      await expect(verify(assertion, { audience: 'https://other.example.org' })).rejects.toThrow('domain mismatch');
      await expect(verify(assertion, { now: new Date(expiresAt + 1) })).rejects.toThrow('expired');
    },
    STEP_MS,
  );

  test(
    'is rejected with another user key or modified claims',
    async () => {
      const { pair, certificate } = await certify();
      const statement = { certificate, audience: AUDIENCE, expiresAt: Date.now() + 60_000 };
      const stolen = await makeBackedAssertion(await makeBrowserIdKeyPair(), statement);
      await expect(verify(stolen)).rejects.toThrow('invalid signature');
      const [header, payload = '', signature] = certificate.split('.');
      const claims = { ...JSON.parse(Buffer.from(payload, 'base64url').toString()), 'fxa-generation': 1 };
      const forged = [header, Buffer.from(JSON.stringify(claims)).toString('base64url'), signature].join('.');
      const backed = await makeBackedAssertion(pair, { ...statement, certificate: forged });
      await expect(verify(backed)).rejects.toThrow('invalid signature');
    },
    STEP_MS,
  );
});

/** Runs a script of this folder with a version of PyFxA, and returns its output. */
async function runPyfxa(version: string, script: string, args: readonly string[]): Promise<string> {
  const run = promisify(execFile);
  const folder = `.cache/pyfxa-${version}`;
  await run('python3', ['tools/moto/python_environment.py', folder, `pyfxa==${version}`], {
    env: installEnvironment(),
  });
  return (await run(`${folder}/bin/python`, [`test/e2e/clients/${script}`, box.accountsUrl, ...args])).stdout.trim();
}

test(
  'PyFxA 0.9 resets a password and reads the profile, and the docs list its calls that fail',
  async () => {
    const output = await runPyfxa('0.9.0', 'pyfxa_calls.py', [
      box.mailUrl,
      address().toLowerCase(),
      PASSWORD,
      NEW_PASSWORD,
    ]);
    const { otp, unsupported } = JSON.parse(output);
    secrets.push(otp.slice(0, 64), otp.slice(64));
    const rows = [...readFileSync('docs/reference/clients.md', 'utf8').matchAll(/^\| (`.+) \| (4\d\d) \|/gm)];
    const documented = rows.flatMap(([, calls = '', status]) =>
      [...calls.matchAll(/`(\w+)`/g)].map(([, call]) => [call, Number(status)]),
    );
    expect(unsupported).toEqual(Object.fromEntries(documented));
  },
  5 * STEP_MS,
);

test(
  'PyFxA 0.8 sets up, uses and removes two-step authentication',
  async () => {
    const secret = await runPyfxa('0.8.1', 'pyfxa_totp.py', [(await signUp()).email, PASSWORD]);
    expect(secret).toMatch(/^[A-Z2-7]{32}$/);
    secrets.push(secret);
  },
  5 * STEP_MS,
);

test('no secrets from these tests appear in the logs', () => {
  expect(box.logs()).toContain('/v1/account/login');
  expect(leakedSecrets(box.logs(), secrets)).toEqual([]);
});
