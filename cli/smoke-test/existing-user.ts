/** A test account that one release creates, and that the next release must still serve. Each function makes one attempt. */

import { hash, randomBytes } from 'node:crypto';
import type { Session } from '../../app/client/client.ts';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import type { Environment } from '../../regions/schema.ts';
import { type SmokeTarget, withTarget } from './access.ts';
import { acceptInvitation, clientOf, FIREFOX_SYNC, invite, readSyncKeyId } from './account.ts';
import { CheckError, type Checks, createChecklist } from './checks.ts';
import { checkSyncToken, checkSyncUploads, connectToStorage, requestToken } from './sync.ts';

/** All regions use the same account. */
const ACCOUNT_NAME = 'existing-user';
const RECORD_PATH = '/storage/smoke/existing-user';

/** What the user's device holds. It stays in memory. A field is absent if the old release could not provide it. */
export interface ExistingUser {
  readonly password: string;
  readonly sessionToken: string;
  refreshToken?: string;
  keyId?: string;
  /** The user's URL on a storage node, which ends with the Sync uid. */
  syncEndpoint?: string;
  recordPayload?: string;
}

export interface Creation {
  readonly user: ExistingUser | undefined;
  /** These explain what is absent. */
  readonly checks: Checks;
}

export interface ExistingUserService {
  create(environment: Environment, region: string): Promise<Creation>;
  /** Omits the checks for which `user` lacks a field. */
  check(environment: Environment, region: string, user: ExistingUser): Promise<Checks>;
  /** Succeeds if there is no such account. */
  delete(environment: Environment, region: string): Promise<unknown>;
}

export const existingUser: ExistingUserService = {
  create: (environment, region) => withTarget(environment, { region, accountName: ACCOUNT_NAME }, createExistingUser),
  check: (environment, region, user) =>
    withTarget(environment, { region, accountName: ACCOUNT_NAME }, (target) => checkExistingUser(target, user)),
  delete: (environment, region) =>
    withTarget(environment, { region, accountName: ACCOUNT_NAME }, ({ operator, email }) =>
      operator.operatorDelete({ account: email }),
    ),
};

export async function createExistingUser(target: SmokeTarget): Promise<Creation> {
  const client = clientOf(target);
  const { check, checks } = createChecklist();
  const account = await check('create account', async () => {
    const { link } = await invite(target);
    return acceptInvitation(client, { email: target.email, link });
  });
  if (checks[0]?.verdict !== 'passed') return { user: undefined, checks };
  const { password, session } = account();
  const user: ExistingUser = { password, sessionToken: session.sessionToken };
  await check('refresh token', async () => {
    user.refreshToken = await createRefreshToken(target, session);
  });
  const keyId = await check('key', async () => {
    user.keyId = await fetchKeyId(target, session);
    return user.keyId;
  });
  const syncToken = await check('Sync uid', async () => {
    const credentials = { keyId: keyId(), accessToken: await createAccessToken(target, user) };
    const token = await checkSyncToken(target, session.uid, credentials);
    user.syncEndpoint = token.api_endpoint;
    return token;
  });
  await check('record', async () => {
    const payload = randomBytes(16).toString('hex');
    await connectToStorage(target, syncToken())('PUT', RECORD_PATH, { payload });
    user.recordPayload = payload;
  });
  return { user, checks };
}

/** Gets new access and Sync tokens each time, because a deploy can outlast them. */
export async function checkExistingUser(target: SmokeTarget, user: ExistingUser): Promise<Checks> {
  const { password, refreshToken, keyId, syncEndpoint, recordPayload } = user;
  const client = clientOf(target);
  const { check, checks } = createChecklist<`existing user's ${string}`>();
  const requireSession = await check("existing user's session", () => client.sessionStatus(user.sessionToken));
  let refreshedToken: string | undefined;
  if (refreshToken !== undefined) {
    const grant = { grant_type: 'refresh_token', refresh_token: refreshToken, scope: FIREFOX_SYNC.scope };
    await check("existing user's refresh token", async () => {
      refreshedToken = await requestOauthToken(target, grant, 'access_token');
    });
  }
  const newSession = await check("existing user's password", () => {
    // The password gets one attempt, so the session must first show that the account has reached this region.
    requireSession();
    return client.login({ email: target.email, password, keys: true });
  });
  if (keyId === undefined) return checks;
  await check("existing user's key", async () => {
    if ((await fetchKeyId(target, newSession())) !== keyId)
      throw new CheckError('failed', 'the password now gives another Sync key', { isFinal: true });
  });
  if (syncEndpoint === undefined) return checks;
  const syncToken = await check("existing user's Sync uid", async () => {
    const accessToken = refreshedToken ?? (await createAccessToken(target, user));
    // This sends the old key's id. A wrong key could get a new uid, which no rollback undoes.
    const token = await requestToken(target, { keyId, accessToken });
    if (token.api_endpoint !== syncEndpoint) throw await explainMove(target, syncEndpoint, token.api_endpoint);
    return token;
  });
  if (recordPayload === undefined) return checks;
  // The record is on the user's own node, whichever region is tested.
  const home = { ...target, storageUrl: new URL(syncEndpoint).origin, otherStorageUrl: undefined };
  await check("existing user's record", async () => {
    const record = await connectToStorage(home, syncToken())('GET', RECORD_PATH);
    if (Object(record).payload !== recordPayload)
      throw new Error(`GET ${RECORD_PATH} returned 200, but not the record that was stored`);
  });
  await check("existing user's upload", () => checkSyncUploads(home, syncToken()));
  return checks;
}

/** A move off a node that an operator has closed or removed is not the release's fault. */
async function explainMove({ operator }: SmokeTarget, oldEndpoint: string, newEndpoint: string): Promise<CheckError> {
  const { origin } = new URL(oldEndpoint);
  const failure = new CheckError('failed', `the user was at ${oldEndpoint}, and is now at ${newEndpoint}`);
  if (new URL(newEndpoint).origin === origin) return failure;
  const { nodes } = await operator.listNodes({ service: SYNC_SERVICE });
  const isStillOpen = nodes.some(({ node, closed, down }) => oldEndpoint.startsWith(`${node}/`) && !closed && !down);
  return isStillOpen ? failure : new CheckError('skipped', `an operator has moved the users of ${origin}`);
}

async function fetchKeyId(target: SmokeTarget, session: Session): Promise<string> {
  const client = clientOf(target);
  const { kB } = await client.fetchKeys({ keyFetchToken: '', ...session });
  return readSyncKeyId(client, session, kB);
}

async function createAccessToken(target: SmokeTarget, { sessionToken }: ExistingUser): Promise<string> {
  return (await clientOf(target).accessToken(sessionToken, FIREFOX_SYNC)).access_token;
}

/** Redeems an authorization code, as Firefox does at sign-in. */
async function createRefreshToken(target: SmokeTarget, { sessionToken }: Session): Promise<string> {
  const verifier = randomBytes(32).toString('base64url');
  const { code } = await clientOf(target).authorize(sessionToken, {
    client_id: FIREFOX_SYNC.clientId,
    scope: FIREFOX_SYNC.scope,
    state: 'smoke-test',
    access_type: 'offline',
    code_challenge: hash('sha256', verifier, 'base64url'),
    code_challenge_method: 'S256',
  });
  return requestOauthToken(target, { code, code_verifier: verifier }, 'refresh_token');
}

async function requestOauthToken(
  { accountsUrl, fetch }: SmokeTarget,
  grant: object,
  field: 'access_token' | 'refresh_token',
): Promise<string> {
  const response = await fetch(`${accountsUrl}/v1/oauth/token`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ client_id: FIREFOX_SYNC.clientId, ...grant }),
  });
  const token: unknown = Object(await response.json())[field];
  if (typeof token !== 'string') throw new Error(`POST /v1/oauth/token returned 200, but no ${field}`);
  return token;
}
