/** Reads a fixture user's state through the public API, as a client would. */

import { createHash, randomBytes } from 'node:crypto';
import { type AccountsClient, createAccountsClient } from '../../app/client/client.ts';
import { deriveSyncKey } from '../../app/client/scoped-keys.ts';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { poll, systemClock } from '../../app/platform/concurrency/waiting.ts';
import type { TestBox } from '../../tools/rigs/box.ts';
import { authorizationOf } from '../app/services/syncstorage/support/storage-service.ts';

const FIREFOX = '5882386c6d801776';
const AVAILABILITY_WAIT = { timeoutMs: 60_000, intervalMs: 1000, clock: systemClock };

/** An entry of `expected.json`. Unverified users have none of the optional fields. */
export interface FixtureUser {
  readonly email: string;
  readonly password: string;
  readonly verified: boolean;
  readonly uid: string;
  readonly kA?: string;
  readonly kB?: string;
  /** The token of the session that registered `device`. */
  readonly session?: string;
  readonly device?: string;
  readonly device_name?: string;
  /** Firefox's refresh token for Sync. */
  readonly refresh?: string;
  /** When kB was created, in ms since the epoch. */
  readonly rotated?: number;
  /** The uid assigned by the token server. */
  readonly sync_uid?: number;
  readonly sync_node?: string;
  /** Sync records by collection, sorted by id. Release 0.1.0 had no storage service. */
  readonly records?: Records;
}

type ServiceToken = Parameters<typeof authorizationOf>[0];
type Records = Readonly<Record<string, readonly { readonly id: string }[]>>;

type Urls = Pick<TestBox, 'accountsUrl' | 'tokensUrl'>;

/** Reads a user's current state in the format of `expected.json`. @throws if any request is rejected */
export async function readUserState(urls: Urls, user: FixtureUser): Promise<FixtureUser> {
  const { email, password, session, refresh } = user;
  const client = createAccountsClient({ url: urls.accountsUrl });
  const found = await findAccount(client, { email, password });
  if (session === undefined || refresh === undefined) return found;
  const { uid } = await client.sessionStatus(session);
  if (uid !== found.uid) throw new Error(`the session of ${email} belongs to ${uid}`);
  const [device, ...others] = await client.devices(session);
  if (device?.isCurrentDevice !== true || others.length > 0)
    throw new Error(`expected ${email} to have only the current device`);
  const rotated = await findRotation(client, session);
  const { access_token: accessToken } = await requestOauthToken(
    { grant_type: 'refresh_token', refresh_token: refresh },
    urls,
  );
  const access = { accessToken, kB: found.kB ?? '', rotated };
  return {
    ...found,
    session,
    device: device.id,
    device_name: device.name,
    refresh,
    rotated,
    ...(await findAssignment(urls, access)),
    ...(user.records === undefined ? {} : { records: await findRecords(urls, access) }),
  };
}

/** Signs in and returns the account with its keys. */
export async function findAccount(
  client: AccountsClient,
  { email, password }: Pick<FixtureUser, 'email' | 'password'>,
): Promise<FixtureUser> {
  const opened = await client.login({ email, password, keys: true });
  const { email: stored, verified } = await client.emailStatus(opened.sessionToken);
  const keys = verified ? await client.fetchKeys({ keyFetchToken: '', ...opened }) : {};
  return { email: stored, password, verified, uid: opened.uid, ...keys };
}

/** Gets a Sync access token and the key rotation timestamp for a session. */
export async function findAccess(client: AccountsClient, session: string): Promise<SyncAccess> {
  const request = { clientId: FIREFOX, scope: SYNC_SCOPE };
  const { access_token: accessToken } = await client.accessToken(session, request);
  return { accessToken, rotated: await findRotation(client, session) };
}

interface SyncAccess {
  readonly accessToken: string;
  /** The key rotation timestamp, in ms since the epoch. */
  readonly rotated: number;
}

async function findRotation(client: AccountsClient, session: string): Promise<number> {
  const made = await client.scopedKeyData(session, { clientId: FIREFOX, scope: SYNC_SCOPE });
  return made[SYNC_SCOPE]?.keyRotationTimestamp ?? 0;
}

/** The server and fetch function for OAuth requests. */
interface OauthTarget {
  readonly accountsUrl: string;
  readonly fetch?: typeof globalThis.fetch;
}

/** Runs Firefox's authorization code flow. @returns the refresh token */
export async function obtainRefreshToken(
  client: AccountsClient,
  session: string,
  target: OauthTarget,
): Promise<string> {
  const verifier = randomBytes(32).toString('base64url');
  const { code } = await client.authorize(session, {
    client_id: FIREFOX,
    scope: SYNC_SCOPE,
    state: 'state',
    code_challenge: createHash('sha256').update(verifier).digest('base64url'),
    code_challenge_method: 'S256',
    access_type: 'offline',
  });
  const granted = await requestOauthToken({ grant_type: 'authorization_code', code, code_verifier: verifier }, target);
  return granted.refresh_token ?? '';
}

/** Exchanges a refresh token or an authorization code at the token endpoint. */
export async function requestOauthToken(
  grant: Readonly<Record<string, string>>,
  { accountsUrl, fetch = globalThis.fetch }: OauthTarget,
): Promise<{ readonly access_token: string; readonly refresh_token?: string }> {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ client_id: FIREFOX, ...grant }),
  };
  const response = await sendUntilAvailable(() => fetch(`${accountsUrl}/v1/oauth/token`, request));
  if (response.status !== 200) throw new Error(`the ${grant['grant_type']} grant failed: ${await response.text()}`);
  return (await response.json()) as { access_token: string };
}

type Assignment = Required<Pick<FixtureUser, 'sync_uid' | 'sync_node'>>;

/** Gets the user's node assignment from the token server. */
export async function findAssignment(
  { tokensUrl }: Pick<Urls, 'tokensUrl'>,
  { accessToken, kB, rotated }: SyncAccess & { readonly kB: string },
): Promise<Assignment> {
  const { kid } = deriveSyncKey({ kB, keysChangedAt: rotated });
  return readAssignment(tokensUrl, { authorization: `Bearer ${accessToken}`, 'x-keyid': kid });
}

/** Reads all of a user's collections from the assigned storage node. */
export async function findRecords(
  { tokensUrl }: Pick<Urls, 'tokensUrl'>,
  { accessToken, kB, rotated }: SyncAccess & { readonly kB: string },
): Promise<Records> {
  const { kid } = deriveSyncKey({ kB, keysChangedAt: rotated });
  const headers = { authorization: `Bearer ${accessToken}`, 'x-keyid': kid };
  const response = await sendUntilAvailable(() => fetch(tokensUrl, { headers }));
  const token = (await response.json()) as ServiceToken & { api_endpoint: string };
  const read = async (path: string): Promise<unknown> => {
    const url = new URL(token.api_endpoint + path);
    const request = { method: 'GET', resource: url.pathname + url.search, host: url.hostname, port: Number(url.port) };
    const authorization = authorizationOf(token, { ...request, ts: Math.floor(Date.now() / 1000) });
    const stored = await sendUntilAvailable(() => fetch(url, { headers: { authorization } }));
    if (stored.status !== 200) throw new Error(`${path}: status ${stored.status}`);
    return stored.json();
  };
  const records: Record<string, Records[string]> = {};
  for (const name of Object.keys((await read('/info/collections')) as object)) {
    const all = (await read(`/storage/${name}?full=1`)) as Records[string];
    records[name] = all.toSorted((one, other) => one.id.localeCompare(other.id));
  }
  return records;
}

export async function readAssignment(
  tokensUrl: string,
  headers: Readonly<Record<string, string>>,
): Promise<Assignment> {
  const response = await sendUntilAvailable(() => fetch(tokensUrl, { headers }));
  const assignment = (await response.json()) as { uid?: number; api_endpoint?: string };
  if (assignment.uid === undefined || assignment.api_endpoint === undefined)
    throw new Error(`the response has no Sync token: ${JSON.stringify(assignment)}`);
  return { sync_uid: assignment.uid, sync_node: assignment.api_endpoint };
}

/** Retries on 503, which a busy host may return. */
function sendUntilAvailable(send: () => Promise<Response>): Promise<Response> {
  return poll(AVAILABILITY_WAIT, send, ({ status }) => status !== 503);
}
