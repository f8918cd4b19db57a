/** Seeds a store in tests, and uses its accounts through a real webhead, dbwriter and keysigner. */

import { generateKeyPairSync } from 'node:crypto';
import { expect } from '@jest/globals';
import { type BrowserIdPublicKey, createAccountsClient } from '../../../app/client/client.ts';
import { stretchPassword } from '../../../app/domain/accounts/verifier.ts';
import { type SeededAccounts, seededAccounts } from '../../../app/loadtest/seeded-accounts.ts';
import { type SeedTarget, seed } from '../../../app/loadtest/store/seed.ts';
import { until } from '../../../tools/waiting.ts';
import { startAccountsService } from '../../support/accounts-service.ts';
import { PUBLIC_URL, type StoreBacking, TEST_KEYRING } from '../../support/store-fixture.ts';

export const SECRET = '{"x":"0123456789abcdef0123456789abcdef01234567"}';
export const ACCOUNTS = seededAccounts(SECRET);

const jwk = generateKeyPairSync('rsa', { modulusLength: 1024 }).publicKey.export({ format: 'jwk' });
const modulus = BigInt(`0x${Buffer.from(jwk.n ?? '', 'base64url').toString('hex')}`);
const PUBLIC_KEY: BrowserIdPublicKey = { algorithm: 'RS', n: String(modulus), e: '65537' };

/** @returns each progress report */
export async function seedInto(
  target: SeedTarget,
  count: number,
  accounts: SeededAccounts = ACCOUNTS,
): Promise<number[]> {
  const reports: number[] = [];
  const onProgress = (done: number) => void reports.push(done);
  await seed(target, { accounts, count, keyring: TEST_KEYRING, onProgress, retryDelayMs: 0 });
  return reports;
}

/** Starts the services over a store, with the real clock and the real scrypt. */
export async function serveSeeded(backing: StoreBacking, accounts: SeededAccounts = ACCOUNTS) {
  const { app, service, fixture, close } = await startAccountsService({ backing, remote: true });
  fixture.clock.now = Date.now();
  service.stretcher.stretch = async ({ authPW, authSalt, verifierVersion }) => {
    const bytes = { authPW: Buffer.from(authPW, 'hex'), authSalt: Buffer.from(authSalt, 'hex') };
    const { verifyHash, wrapwrapKey } = await stretchPassword({ ...bytes, verifierVersion });
    return {
      authSalt,
      verifierVersion,
      verifyHash: verifyHash.toString('hex'),
      wrapwrapKey: wrapwrapKey.toString('hex'),
    };
  };
  const client = createAccountsClient({
    url: PUBLIC_URL,
    retriesMax: 0,
    now: () => fixture.clock.now,
    fetch: async (url, init) => {
      const response = await app.inject({
        method: init?.method as 'GET' | 'POST',
        url: String(url),
        headers: Object.fromEntries(new Headers(init?.headers)),
        ...(typeof init?.body === 'string' ? { payload: init.body } : {}),
      });
      return new Response(response.body, {
        status: response.statusCode,
        headers: { 'content-type': 'application/json' },
      });
    },
  });
  const withPassword = (url: string, n: number) =>
    app.inject({ method: 'POST', url, payload: { email: accounts.emailOf(n), authPW: accounts.authPW } });

  /** Logs in, fetches the keys, and polls and signs with the seeded session. */
  const expectUsable = async (n: number): Promise<void> => {
    const login = (await withPassword('/v1/account/login?keys=true', n)).json();
    expect(login).toMatchObject({ uid: accounts.uidOf(n), verified: true });
    const { kB } = await client.fetchKeys({ keyFetchToken: login.keyFetchToken, unwrapBkey: accounts.unwrapBkey });
    expect(kB).toBe(accounts.kBOf(n));
    const token = accounts.sessionTokenOf(n);
    expect(await client.emailStatus(token)).toMatchObject({ email: accounts.emailOf(n), verified: true });
    const certificate = await client.signCertificate(token, { publicKey: PUBLIC_KEY, durationMs: 60_000 });
    expect(Buffer.from(certificate.split('.')[1] ?? '', 'base64url').toString()).toContain(accounts.uidOf(n));
    expect(await client.devices(token)).toMatchObject([{ isCurrentDevice: true, type: 'desktop' }]);
    expect(await client.accountStatus(accounts.uidOf(n))).toEqual({ exists: true });
  };

  /** Deletes account 0, signs out of account 1 and resets the password of account 2, then writes all three again. */
  const expectChangesToSurvive = async (target: SeedTarget): Promise<void> => {
    expect((await withPassword('/v1/account/destroy', 0)).statusCode).toBe(200);
    const [device] = await client.devices(accounts.sessionTokenOf(1));
    await client.destroyDevice(accounts.sessionTokenOf(1), device?.id ?? '');
    const email = accounts.emailOf(2);
    const { passwordForgotToken } = await client.sendForgotCode(email);
    const resetMail = () => fixture.mails.find((mail) => mail.kind === 'reset-password');
    await until('the reset email', () => resetMail() !== undefined);
    const code = resetMail()?.code ?? '';
    const accountResetToken = await client.verifyForgotCode(passwordForgotToken, code);
    await client.resetAccount({ email, newPassword: 'another password', accountResetToken });

    await seedInto({ ...target, readCount: async () => 0 }, 3, accounts);

    expect((await withPassword('/v1/account/login', 0)).json()).toMatchObject({ errno: 102 });
    expect(await client.accountStatus(accounts.uidOf(0))).toEqual({ exists: false });
    for (const n of [0, 1, 2])
      await expect(client.emailStatus(accounts.sessionTokenOf(n))).rejects.toMatchObject({ errno: 110 });
    expect(await client.login({ email, password: 'another password' })).toMatchObject({ uid: accounts.uidOf(2) });
  };
  return { expectUsable, expectChangesToSurvive, close };
}
