/**
 * Acts as a new user: signs up, verifies the email address, signs in, and gets a certificate and Sync tokens. It runs
 * inside a rehearsal (the local emulation of AWS), where the public DNS names resolve to the emulated services.
 */

import { createHash, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Agent, fetch as fetchBy } from 'undici';
import { type BrowserIdKeyPair, makeBackedAssertion, makeBrowserIdKeyPair } from '../../app/client/browserid.ts';
import { type AccountsClient, createAccountsClient } from '../../app/client/client.ts';
import { deriveSyncKey } from '../../app/client/scoped-keys.ts';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { HOUR_MS, MINUTE_MS } from '../../app/platform/durations.ts';
import { waitForLastEmail } from '../prove/services/mailbox.ts';

const FIREFOX_CLIENT_ID = '5882386c6d801776';
const TOKEN_MAX_ATTEMPTS = 4;
const TOKEN_RETRY_DELAY_MS = 3000;

export interface JourneyOptions {
  readonly accountsUrl: string;
  /** Includes the path of the Sync token endpoint. */
  readonly tokensUrl: string;
  /** Connects to the user's inbox and returns its URL. */
  readonly openInbox: () => Promise<string>;
  /** Called before the first Sync token request, which requires a storage node. */
  readonly addStorageNode: () => Promise<void>;
}

export interface Credentials {
  readonly email: string;
  readonly password: string;
}

/** Runs a step and reports its duration. */
type RunStep = <Result>(name: string, step: () => Promise<Result>) => Promise<Result>;

/**
 * Signs up a user and obtains everything that Firefox needs to sync.
 * @param onStep receives each step's name and duration in milliseconds.
 * @returns the user's credentials.
 * @throws the client's error if a request is rejected.
 */
export async function signUpAndSync(
  { accountsUrl, tokensUrl, openInbox, addStorageNode }: JourneyOptions,
  onStep: (step: string, milliseconds: number) => void,
): Promise<Credentials> {
  const step: RunStep = async (name, action) => {
    const startedAt = performance.now();
    const response = await action();
    onStep(name, Math.round(performance.now() - startedAt));
    return response;
  };
  // Use new connections, because a pooled one may lead to a region that is now down.
  const dispatcher = new Agent();
  const fetch = ((url: string, init?: object) =>
    fetchBy(url, { ...init, dispatcher })) as unknown as typeof globalThis.fetch;
  const client = createAccountsClient({ url: accountsUrl, retriesMax: 0, fetch });
  const email = `${randomBytes(6).toString('hex')}@example.org`;
  const credentials = { email, password: randomBytes(12).toString('base64url') };
  const { uid } = await step('created an account', () => client.createAccount({ ...credentials, service: 'sync' }));
  const { headers } = await step('received the verification email', async () =>
    waitForLastEmail(await openInbox(), email),
  );
  await step('opened the verification link', async () => {
    const { status } = await fetch(headers['x-link'] ?? '');
    if (status !== 200) throw new Error(`the verification link returned ${status}`);
    await client.verifyEmail({ uid, code: headers['x-verify-code'] ?? '' });
  });
  const session = await step('signed in', () => client.login({ ...credentials, keys: true }));
  const { kB } = await step('got the keys', () => client.fetchKeys({ keyFetchToken: '', ...session }));
  const context = { sessionToken: session.sessionToken, kB, tokensUrl, step };
  await addStorageNode();
  await syncByCertificate(client, context);
  await syncByAccessToken(client, context);
  return credentials;
}

interface SyncContext {
  readonly sessionToken: string;
  readonly kB: string;
  readonly tokensUrl: string;
  readonly step: RunStep;
}

async function syncByCertificate(
  client: AccountsClient,
  { sessionToken, kB, tokensUrl, step }: SyncContext,
): Promise<void> {
  const keyPair: BrowserIdKeyPair = await makeBrowserIdKeyPair();
  const request = { publicKey: keyPair.publicKey, durationMs: HOUR_MS };
  const certificate = await step('got a certificate', () => client.signCertificate(sessionToken, request));
  const headers = await syncHeaders(keyPair, { certificate, kB, tokensUrl, lifetimeMs: MINUTE_MS });
  await step('got a Sync token for an assertion', () => requestSyncToken(tokensUrl, headers, step));
}

/** Returns the headers for requesting a Sync token with a BrowserID certificate. */
export async function syncHeaders(
  keyPair: BrowserIdKeyPair,
  {
    certificate,
    kB,
    tokensUrl,
    lifetimeMs,
  }: Pick<SyncContext, 'kB' | 'tokensUrl'> & { certificate: string; lifetimeMs: number },
): Promise<Readonly<Record<string, string>>> {
  const claims = { certificate, audience: new URL(tokensUrl).origin, expiresAt: Date.now() + lifetimeMs };
  const assertion = await makeBackedAssertion(keyPair, claims);
  // The client state identifies the encryption key. Each key has separate Sync data.
  const clientState = createHash('sha256').update(kB, 'hex').digest('hex').slice(0, 32);
  return { authorization: `BrowserID ${assertion}`, 'x-client-state': clientState };
}

async function syncByAccessToken(
  client: AccountsClient,
  { sessionToken, kB, tokensUrl, step }: SyncContext,
): Promise<void> {
  const request = { clientId: FIREFOX_CLIENT_ID, scope: SYNC_SCOPE };
  const { access_token: accessToken } = await step('got an OAuth token', () =>
    client.accessToken(sessionToken, request),
  );
  const keyData = await client.scopedKeyData(sessionToken, request);
  const { kid } = deriveSyncKey({ kB, keysChangedAt: keyData[SYNC_SCOPE]?.keyRotationTimestamp ?? 0 });
  const headers = { authorization: `Bearer ${accessToken}`, 'x-keyid': kid };
  await step('got a Sync token for an OAuth token', () => requestSyncToken(tokensUrl, headers, step));
}

/**
 * Retries on 503. A user's first token needs several global LWTs, which can time out on freshly started Cassandra nodes
 * with few cores.
 */
async function requestSyncToken(url: string, headers: Readonly<Record<string, string>>, step: RunStep): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(url, { headers });
    const body = await response.text();
    if (response.status === 200) return;
    if (response.status !== 503 || attempt === TOKEN_MAX_ATTEMPTS)
      throw new Error(`the Sync token request failed: ${response.status} ${body}`);
    await step('waited to retry after a 503 from the token server', () => sleep(TOKEN_RETRY_DELAY_MS));
  }
}
