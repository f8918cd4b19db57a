/** Runs an account's full lifecycle through the public API. The results must be the same for any mix of releases. */

import { createHash, randomBytes } from 'node:crypto';
import { expect } from '@jest/globals';
import { makeBackedAssertion, makeBrowserIdKeyPair } from '../../app/client/browserid.ts';
import { type AccountsClient, createAccountsClient } from '../../app/client/client.ts';
import { HOUR_MS } from '../../app/platform/durations.ts';
import { waitForLastEmail } from '../../tools/prove/services/mailbox.ts';
import type { Services } from './services.ts';
import {
  findAccess,
  findAccount,
  findAssignment,
  obtainRefreshToken,
  readAssignment,
  requestOauthToken,
} from './users.ts';

const SYNC = '/1.0/sync/1.5';
const ERRNO = { unknownAccount: 102, wrongPassword: 103, invalidToken: 110 };

/** @param fetch sends the requests to a webhead */
export async function runAccountLifecycle(services: Services, fetch: typeof globalThis.fetch): Promise<void> {
  const { accountsUrl, mailUrl } = services;
  const client = createAccountsClient({ url: accountsUrl, fetch });
  const email = `${randomBytes(6).toString('hex')}@example.org`;
  const codeOf = async (header: string, mails: number) =>
    (await waitForLastEmail(mailUrl, email, mails)).headers[header] ?? '';

  const { uid, sessionToken, ...created } = await client.createAccount({ email, password: 'first', keys: true });
  await client.verifyEmail({ uid, code: await codeOf('x-verify-code', 1) });
  const keys = await client.fetchKeys({ keyFetchToken: '', ...created });
  const { id } = await client.putDevice(sessionToken, { name: 'Läptop', type: 'desktop' });
  expect(await client.devices(sessionToken)).toMatchObject([{ id, name: 'Läptop', isCurrentDevice: true }]);
  const assignment = await assignmentByToken(services, { client, sessionToken, kB: keys.kB });
  expect(await assignmentByCertificate(services, { client, sessionToken, kB: keys.kB })).toEqual(assignment);
  await checkOauthTokens(services, { client, sessionToken, fetch });

  const passwords = { oldPassword: 'first', newPassword: 'second' };
  const changed = await client.changePassword({ email, ...passwords, sessionToken });
  await expect(client.sessionStatus(sessionToken)).rejects.toMatchObject({ errno: ERRNO.invalidToken });
  await expect(client.login({ email, password: 'first' })).rejects.toMatchObject({ errno: ERRNO.wrongPassword });
  expect(await findAccount(client, { email, password: 'second' })).toMatchObject({ uid, ...keys });
  const withSession = { client, sessionToken: changed?.sessionToken ?? '', kB: keys.kB };
  expect(await assignmentByToken(services, withSession)).toEqual(assignment);

  const { passwordForgotToken } = await client.sendForgotCode(email);
  const code = await codeOf('x-recovery-code', 4);
  const accountResetToken = await client.verifyForgotCode(passwordForgotToken, code);
  await client.resetAccount({ accountResetToken, email, newPassword: 'third' });
  const reset = await findAccount(client, { email, password: 'third' });
  expect(reset).toMatchObject({ uid, kA: keys.kA });
  expect(reset.kB).not.toBe(keys.kB);

  await client.destroyAccount({ email, password: 'third' });
  expect(await client.accountStatus(uid)).toEqual({ exists: false });
  await expect(client.login({ email, password: 'third' })).rejects.toMatchObject({ errno: ERRNO.unknownAccount });
}

interface SignedIn {
  readonly client: AccountsClient;
  readonly sessionToken: string;
  readonly kB: string;
}

/** Gets the node assignment with an access token, as current browsers do. Both releases' token servers must agree. */
async function assignmentByToken({ tokenServers }: Services, { client, sessionToken, kB }: SignedIn) {
  const access = await findAccess(client, sessionToken);
  const assignments = [];
  for (const url of tokenServers) assignments.push(await findAssignment({ tokensUrl: url + SYNC }, { ...access, kB }));
  expect(assignments[1]).toEqual(assignments[0]);
  return assignments[0];
}

/** Gets the node assignment with a BrowserID assertion, as older browsers do. */
async function assignmentByCertificate(
  { tokenServers, tokensOrigin: audience }: Services,
  { client, sessionToken, kB }: SignedIn,
) {
  const pair = await makeBrowserIdKeyPair();
  const signing = { publicKey: pair.publicKey, durationMs: HOUR_MS };
  const certificate = await client.signCertificate(sessionToken, signing);
  const assertion = await makeBackedAssertion(pair, { certificate, audience, expiresAt: Date.now() + HOUR_MS });
  const clientState = createHash('sha256').update(Buffer.from(kB, 'hex')).digest('hex').slice(0, 32);
  const headers = { authorization: `BrowserID ${assertion}`, 'x-client-state': clientState };
  const assignments = [];
  for (const url of tokenServers) assignments.push(await readAssignment(url + SYNC, headers));
  expect(assignments[1]).toEqual(assignments[0]);
  return assignments[0];
}

/** Obtains an OAuth refresh token and exchanges it for an access token. */
async function checkOauthTokens(
  { accountsUrl }: Services,
  { client, sessionToken, fetch }: Omit<SignedIn, 'kB'> & { fetch: typeof globalThis.fetch },
): Promise<void> {
  const refresh = await obtainRefreshToken(client, sessionToken, { accountsUrl, fetch });
  await requestOauthToken({ grant_type: 'refresh_token', refresh_token: refresh }, { accountsUrl, fetch });
  const attached = await client.attachedClients(sessionToken);
  expect(attached.filter(({ refreshTokenId }) => refreshTokenId !== null)).toHaveLength(1);
}
