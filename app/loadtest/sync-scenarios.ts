/** Load test scenarios for Firefox Sync: getting a token from the token server, and using it at a storage node. */

import { randomBytes, randomInt } from 'node:crypto';
import * as z from 'zod';
import { deriveSyncKey } from '../client/scoped-keys.ts';
import {
  createAssertionKey,
  LOADTEST_HOST,
  privateKeySchema,
  wellKnownKey,
} from '../domain/browserid/assertion-maker.ts';
import { writeHawkHeader } from '../platform/hawk/header.ts';
import { hawkMac, portOf } from '../platform/hawk/mac.ts';
import { readJsonSecret } from '../platform/settings/secrets.ts';
import { FIREFOX_SYNC, fetchAccessToken } from './account-scenarios.ts';
import type { Account, Accounts } from './accounts.ts';
import type { Flaw } from './flaws.ts';
import type { Http } from './http.ts';
import type { Scenario, Timed } from './open-loop.ts';
import type { Plan } from './plan.ts';
import { check, UnexpectedStatus } from './responses.ts';
import { createSample } from './sample.ts';
import { createAssertionFactory } from './sync-users.ts';

const SYNC_PATH = '/1.0/sync/1.5';
const RETURNING_USERS_MAX = 50_000;
const ASSERTION_LIFETIME_MS = 300_000;
/** About the size of an encrypted history record. */
const PAYLOAD_BYTES = 450;
const RECORD_TTL_SECONDS = 600;

const tokenSchema = z.object({
  id: z.string(),
  key: z.string(),
  uid: z.number(),
  api_endpoint: z.url(),
  duration: z.number(),
});
type SyncToken = z.infer<typeof tokenSchema>;
/** Returns the headers that authenticate a user's request to the token server. */
type Credentials = (timed: Timed) => Promise<Record<string, string>>;

interface SyncDeps {
  readonly accounts: Accounts;
  readonly http: Http;
  readonly prepare: Timed;
}

export async function createSyncScenarios(plan: Plan & { tokensUrl: string }, { accounts, http, prepare }: SyncDeps) {
  const url = plan.tokensUrl + SYNC_PATH;
  const createAssertion = createAssertionFactory(await loadIssuerKey(plan), new URL(url).origin);
  const browserIdHeaders = (options: { user?: number; flaw?: Flaw }) => ({
    authorization: `BrowserID ${createAssertion({ ...options, expiresAt: Date.now() + ASSERTION_LIFETIME_MS })}`,
  });
  const returningUsers = createSample<{ credentials: Credentials; uid: number }>(RETURNING_USERS_MAX);

  const fetchToken = (headers: Record<string, string>) => fetchSyncToken(http, plan.tokensUrl, headers);
  const fetchFirstToken = async (credentials: Credentials, timed: Timed): Promise<SyncToken> => {
    const headers = await credentials(timed);
    const token = await timed('sync-token.new', () => fetchToken(headers));
    returningUsers.add({ credentials, uid: token.uid });
    return token;
  };
  const fetchReturningUserToken = async (timed: Timed): Promise<SyncToken> => {
    const { credentials, uid } = returningUsers.draw();
    const headers = await credentials(timed);
    return timed('sync-token.returning', async () => {
      const token = await fetchToken(headers);
      check(token.uid === uid, 'a returning user got another storage uid');
      return token;
    });
  };
  const invalidAssertionScenario =
    (flaw: Flaw): Scenario =>
    (timed) =>
      timed(`assertion.${flaw}`, async () => {
        const { status } = await http.send(url, { headers: browserIdHeaders({ flaw }) });
        // A token server that accepts all issuers responds with 503 if it cannot fetch the issuer's public key.
        if (status !== 401 && !(status === 503 && flaw === 'unreachable')) throw new UnexpectedStatus(status);
      });
  const newUserScenario: Scenario = (timed) => {
    const user = randomInt(2 ** 48 - 1);
    return fetchFirstToken(async () => browserIdHeaders({ user }), timed);
  };
  const isStorageHostAllowed = (token: SyncToken) => plan.storageHosts.includes(new URL(token.api_endpoint).hostname);
  const storage: Scenario = async (timed) => {
    const token = await fetchReturningUserToken(timed);
    // Check the host every time, because users may be assigned to different storage nodes.
    if (isStorageHostAllowed(token)) await uploadAndRead(http, token, timed);
  };

  const setupToken = await prepare('Sync token', () =>
    fetchFirstToken(oauthCredentials(accounts, accounts.pickAccount()), (_name, request) => request()),
  );
  return {
    /** Requests a new account's first Sync token with OAuth, as Firefox does. */
    startSyncing: (account: Account, timed: Timed) => fetchFirstToken(oauthCredentials(accounts, account), timed),
    scenarios: {
      'sync-new': plan.issuerKey === undefined ? undefined : newUserScenario,
      'sync-returning': fetchReturningUserToken,
      storage: isStorageHostAllowed(setupToken) ? storage : undefined,
      'assertion-unreachable': invalidAssertionScenario('unreachable'),
      'assertion-malformed': invalidAssertionScenario('malformed'),
      'assertion-expired': invalidAssertionScenario('expired'),
      'assertion-forged': invalidAssertionScenario('forged'),
    },
  };
}

async function loadIssuerKey({ issuerKey }: Plan) {
  if (issuerKey === undefined || issuerKey === 'well-known') return wellKnownKey(LOADTEST_HOST);
  return createAssertionKey((await readJsonSecret(issuerKey, privateKeySchema)).x);
}

/** Returns OAuth credentials for an account. The access token is cached for half of its lifetime. */
function oauthCredentials(accounts: Accounts, account: Account): Credentials {
  let cached = { headers: {}, until: 0 };
  return async (timed) => {
    if (Date.now() < cached.until) return cached.headers;
    const { token, seconds } = await timed('oauth-token', () => fetchAccessToken(accounts, account));
    const keys = await timed('key-data', () => accounts.client.scopedKeyData(account.sessionToken, FIREFOX_SYNC));
    const { kid } = deriveSyncKey({
      kB: account.kB,
      keysChangedAt: keys[FIREFOX_SYNC.scope]?.keyRotationTimestamp ?? 0,
    });
    // `500 * seconds` is half of the token's lifetime, in ms.
    cached = { headers: { authorization: `Bearer ${token}`, 'x-keyid': kid }, until: Date.now() + 500 * seconds };
    return cached.headers;
  };
}

async function uploadAndRead(http: Http, token: SyncToken, timed: Timed): Promise<void> {
  const path = `/storage/history/${randomBytes(9).toString('base64url')}`;
  const payload = randomBytes(PAYLOAD_BYTES).toString('base64');
  const body = { payload, ttl: RECORD_TTL_SECONDS };
  await timed('storage.write', () => sendToStorage(http, token, { method: 'PUT', path, body }));
  await timed('storage.read', async () => {
    const record = await sendToStorage(http, token, { method: 'GET', path });
    check((record as { payload?: string }).payload === payload, 'the record is not the one written');
  });
}

export async function fetchSyncToken(http: Http, tokensUrl: string, headers: Record<string, string>) {
  const { status, body } = await http.send(tokensUrl + SYNC_PATH, { headers });
  if (status !== 200) throw new UnexpectedStatus(status);
  return tokenSchema.parse(body);
}

/** Sends a signed request to the token's storage node, and returns the response's body. */
export async function sendToStorage(
  http: Http,
  token: SyncToken,
  { method, path, body }: { readonly method: string; readonly path: string; readonly body?: object },
): Promise<unknown> {
  const url = new URL(token.api_endpoint + path);
  const timestampAndNonce = { ts: Math.floor(Date.now() / 1000), nonce: randomBytes(6).toString('hex') };
  const request = { method, resource: url.pathname + url.search, host: url.hostname, port: portOf(url) };
  const mac = hawkMac(Buffer.from(token.key), { ...timestampAndNonce, ...request });
  const authorization = writeHawkHeader({ id: token.id, ...timestampAndNonce, mac });
  const headers = { authorization, ...(body === undefined ? {} : { 'content-type': 'application/json' }) };
  const response = await http.send(url.href, { method, headers, body: body && JSON.stringify(body) });
  if (response.status !== 200) throw new UnexpectedStatus(response.status);
  return response.body;
}
