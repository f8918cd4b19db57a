/**
 * The client requests for each operation in the region failure matrix (`cases.ts`). The keys are the operation names in
 * the JSON report.
 */

import { randomBytes } from 'node:crypto';
import type { AccountsClient, BrowserIdPublicKey } from '../../../app/client/client.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { OperationName } from '../cases.ts';
import { type MatrixFixtures, PASSWORD } from './fixtures.ts';

interface RequestDeps {
  readonly client: AccountsClient;
  readonly fixtures: MatrixFixtures;
  /** Direct access to the store, for operations that have no HTTP route. */
  readonly store: Pick<AccountStore, 'changeLimit' | 'eventsAfter'>;
  /** Starts a password change without finishing it. */
  readonly beginChange: (account: { email: string; password: string }) => Promise<void>;
  /** Opens a new store, as a starting service does. */
  readonly startStore: () => Promise<void>;
}

type OperationRequest = (deps: RequestDeps) => Promise<unknown>;

/** A dummy key of realistic length. */
const PUBLIC_KEY: BrowserIdPublicKey = { algorithm: 'RS', n: '1'.repeat(617), e: '65537' };
const TOKEN_BYTES = 32;
const UID_BYTES = 16;
const CODE_BYTES = 16;

const randomHex = (bytes: number) => randomBytes(bytes).toString('hex');

/** Sends the requests of each operation. An operation named "be refused: ..." is expected to throw the API's error. */
export const OPERATION_REQUESTS: Readonly<Record<OperationName, OperationRequest>> = {
  'poll the status of session and e-mail': async ({ client, fixtures: { unchanged } }) => {
    await client.emailStatus(unchanged.sessionToken);
    await client.sessionStatus(unchanged.sessionToken);
  },
  'sign a certificate': ({ client, fixtures: { unchanged } }) =>
    client.signCertificate(unchanged.sessionToken, { publicKey: PUBLIC_KEY, durationMs: HOUR_MS }),
  'log in': ({ client, fixtures: { unchanged } }) => client.login({ email: unchanged.email, password: PASSWORD }),
  'sign out': ({ client, fixtures: { spareToken } }) => client.destroySession(spareToken),
  'fetch keys, once': ({ client, fixtures: { keyFetchToken, unwrapBkey } }) =>
    client.fetchKeys({ keyFetchToken, unwrapBkey }),
  'register, change, list and destroy a device': async ({ client, fixtures: { unchanged } }) => {
    const { sessionToken } = await client.login({ email: unchanged.email, password: PASSWORD });
    const { id } = await client.putDevice(sessionToken, { name: 'device', type: 'desktop' });
    await client.putDevice(sessionToken, { id, name: 'another name' });
    await client.devices(unchanged.sessionToken);
    await client.destroyDevice(unchanged.sessionToken, id);
  },
  'begin a password change': ({ beginChange, fixtures: { unchanged } }) =>
    beginChange({ email: unchanged.email, password: PASSWORD }),
  'have a code mailed for a forgotten password': ({ client, fixtures: { unchanged } }) =>
    client.sendForgotCode(unchanged.email),
  'count towards an abuse limit': async ({ store, fixtures: { key } }) => {
    const now = Date.now();
    const record = { hits: 1, windowStartedAt: now, blockedUntil: 0, expiresAt: now + HOUR_MS };
    await store.changeLimit(`limit-${key}`, { now, change: () => record });
  },
  'read the feed of events': ({ store }) => store.eventsAfter(undefined, 10),
  'start a service': ({ startStore }) => startStore(),
  'sign up': ({ client, fixtures }) => client.createAccount({ email: signUpEmail(fixtures), password: PASSWORD }),
  'verify an e-mail': ({ client, fixtures: { unverified } }) => client.verifyEmail(unverified),
  'finish a password change': ({ client, fixtures: { toChangePassword } }) =>
    client.changePassword({ email: toChangePassword.email, oldPassword: PASSWORD, newPassword: 'a later password' }),
  'trade a mailed code for the right to reset': ({ client, fixtures: { withResetCode } }) =>
    client.verifyForgotCode(withResetCode.forgotToken, withResetCode.code),
  'reset a password': ({ client, fixtures: { withResetToken } }) =>
    client.resetAccount({ ...withResetToken, newPassword: 'a later password' }),
  'lock an account': ({ client, fixtures: { toLock } }) =>
    client.lockAccount({ email: toLock.email, password: PASSWORD }),
  'unlock an account': ({ client, fixtures: { locked } }) => client.unlockAccount(locked),
  'delete an account': ({ client, fixtures: { toDelete } }) =>
    client.destroyAccount({ email: toDelete.email, password: PASSWORD }),
  'be refused: an e-mail that a verified account has': ({ client, fixtures: { unchanged } }) =>
    client.createAccount({ email: unchanged.email, password: PASSWORD }),
  'be refused: a session that was signed out': ({ client, fixtures: { signedOutToken } }) =>
    client.sessionStatus(signedOutToken),
  'be refused: a session from before a password change': ({ client, fixtures: { outdatedToken } }) =>
    client.sessionStatus(outdatedToken),
  'be refused: a wrong code of a mail': ({ client, fixtures: { wrongForgotToken } }) =>
    client.verifyForgotCode(wrongForgotToken, randomHex(CODE_BYTES)),
  'be refused: a wrong password': ({ client, fixtures: { unchanged } }) =>
    client.login({ email: unchanged.email, password: 'not the password' }),
  'be refused: an e-mail that nobody has': ({ client, fixtures: { key } }) =>
    client.login({ email: `nobody-${key}@example.org`, password: PASSWORD }),
  'be refused: a token that this region does not know': ({ client }) => client.sessionStatus(randomHex(TOKEN_BYTES)),
  'be refused: a uid that this region does not know': ({ client }) =>
    client.verifyEmail({ uid: randomHex(UID_BYTES), code: randomHex(CODE_BYTES) }),
};

/** Returns the email for the sign-up operation. */
export function signUpEmail({ key }: MatrixFixtures): string {
  return `new-${key}@example.org`;
}

/** The expected errno of each rejection. */
export const EXPECTED_ERRNOS: Readonly<Partial<Record<OperationName, number>>> = {
  'be refused: an e-mail that a verified account has': 101,
  'be refused: a session that was signed out': 110,
  'be refused: a session from before a password change': 110,
  'be refused: a wrong code of a mail': 105,
  'be refused: a wrong password': 103,
  'be refused: an e-mail that nobody has': 102,
  'be refused: a token that this region does not know': 110,
  'be refused: a uid that this region does not know': 102,
};

/** The errno that a retry gets if the previous attempt returned 503 but was applied anyway. */
export const ALREADY_APPLIED_ERRNOS: Readonly<Partial<Record<OperationName, number>>> = {
  'sign out': 110,
  'fetch keys, once': 110,
  'finish a password change': 103,
  'trade a mailed code for the right to reset': 110,
  'reset a password': 110,
  'lock an account': 121,
  'delete an account': 102,
};
