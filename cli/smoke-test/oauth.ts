/** Gets and uses the existing user's refresh tokens. */

import { hash, randomBytes } from 'node:crypto';
import type { Session } from '../../app/client/client.ts';
import type { SmokeTarget } from './access.ts';
import { clientOf, FIREFOX_SYNC } from './account.ts';

export interface ReleasedClient {
  readonly name: string;
  readonly clientId: string;
  readonly scope: string;
}

export const DESKTOP: ReleasedClient = { name: 'Firefox', ...FIREFOX_SYNC };

/**
 * The built-in clients of all releases. Installed apps have these values, so never remove or change one. They are not
 * imported from `app/`, because a release that loses a client would then lose its check too.
 */
export const RELEASED_CLIENTS: readonly ReleasedClient[] = [
  DESKTOP,
  { name: 'Firefox for Android', clientId: 'a2270f727f45f648', scope: FIREFOX_SYNC.scope },
  { name: 'Firefox for iOS', clientId: '1b1a3e44c54fbb58', scope: FIREFOX_SYNC.scope },
  { name: 'Firefox Lockwise', clientId: 'e7ce535d93522896', scope: FIREFOX_SYNC.scope },
  { name: 'Thunderbird', clientId: '8269bacd7bbc7f80', scope: 'https://identity.thunderbird.net/apps/sync' },
];

/** Redeems an authorization code, as the client does at sign-in. */
export async function createRefreshToken(
  target: SmokeTarget,
  { sessionToken }: Session,
  { clientId, scope }: ReleasedClient,
): Promise<string> {
  const verifier = randomBytes(32).toString('base64url');
  const { code } = await clientOf(target).authorize(sessionToken, {
    client_id: clientId,
    scope,
    state: 'smoke-test',
    access_type: 'offline',
    code_challenge: hash('sha256', verifier, 'base64url'),
    code_challenge_method: 'S256',
  });
  return requestOauthToken(target, { client_id: clientId, code, code_verifier: verifier }, 'refresh_token');
}

/** @returns an access token for Sync */
export function refresh(target: SmokeTarget, token: string, { clientId, scope }: ReleasedClient): Promise<string> {
  const grant = { client_id: clientId, grant_type: 'refresh_token', refresh_token: token, scope };
  return requestOauthToken(target, grant, 'access_token');
}

async function requestOauthToken(
  { accountsUrl, fetch }: SmokeTarget,
  grant: object,
  field: 'access_token' | 'refresh_token',
): Promise<string> {
  const response = await fetch(`${accountsUrl}/v1/oauth/token`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(grant),
  });
  const token: unknown = Object(await response.json())[field];
  if (typeof token !== 'string') throw new Error(`POST /v1/oauth/token returned 200, but no ${field}`);
  return token;
}
