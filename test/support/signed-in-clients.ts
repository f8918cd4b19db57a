/** An account with browsers, phones and apps that sign in to an in-process accounts service as the real ones do. */

import { createHash, randomBytes } from 'node:crypto';
import type { AttachedClient } from '../../app/client/client.ts';
import { storedTokenId } from '../../app/domain/accounts/sealing.ts';
import type { OAuthClient } from '../../app/domain/oauth/clients.ts';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import type { AccountsService } from './accounts-service.ts';
import { bearer, tokenIdOf } from './bearer-fetch.ts';

export const ANDROID = 'a2270f727f45f648';
/** An app that an operator has added. */
export const NOTES = '0123456789abcdef';
export const AUTH_PW = 'ab'.repeat(32);
const VERIFIER = 'v'.repeat(43);

interface Response {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: Readonly<Record<string, string>>;
}

export const storedIdOf = (session: string): string => storedTokenId(tokenIdOf(session));
export const bySession = (session: string): string => bearer('sessionToken', session).authorization;

export type SignedInClients = Awaited<ReturnType<typeof signUp>>;

/** Creates a verified account. `owner` is its first session. */
export async function signUp({ app, service }: AccountsService) {
  const notes = {
    id: NOTES,
    name: 'Notes',
    redirectUri: 'https://notes.example.org/',
    scope: 'profile',
    isBrowser: false,
  };
  (service.clients as Map<string, OAuthClient>).set(NOTES, notes);
  /** Sends a POST if there is a payload, and otherwise a GET. */
  const send = async (url: string, payload?: object, authorization?: string): Promise<Response> => {
    const headers = authorization === undefined ? {} : { authorization };
    const response = await app.inject(
      payload === undefined ? { url, headers } : { method: 'POST', url, headers, payload },
    );
    return { status: response.statusCode, headers: response.headers, body: response.json() };
  };
  /** @throws unless the request succeeds */
  const must = async <Field extends string>(...request: Parameters<typeof send>): Promise<Record<Field, string>> => {
    const { status, body } = await send(...request);
    if (status !== 200) throw new Error(`${request[0]}: ${status} ${JSON.stringify(body)}`);
    return body as Record<Field, string>;
  };
  const email = `${randomBytes(6).toString('hex')}@example.org`;
  const credentials = { email, authPW: AUTH_PW };
  const { uid, sessionToken: owner } = await must<'uid' | 'sessionToken'>('/v1/account/create', {
    ...credentials,
    preVerified: true,
  });

  const login = async () => (await must<'sessionToken'>('/v1/account/login', credentials)).sessionToken;
  const authorization = {
    client_id: ANDROID,
    scope: `profile ${SYNC_SCOPE}`,
    state: 'state',
    access_type: 'offline',
    code_challenge: createHash('sha256').update(VERIFIER).digest('base64url'),
    code_challenge_method: 'S256',
  };
  /** @returns the request body for redeeming the authorization code */
  const authorize = async (
    session: string,
    changes: { client_id?: string; scope?: string; access_type?: string } = {},
  ) => {
    const asked = { ...authorization, ...changes };
    const { code } = await must<'code'>('/v1/oauth/authorization', asked, bySession(session));
    return { client_id: asked.client_id, code, code_verifier: VERIFIER };
  };
  /** @param session signs the request, as a browser that holds it does */
  const redeem = (redemption: object, session?: string) =>
    must<'access_token' | 'refresh_token' | 'session_token'>(
      '/v1/oauth/token',
      redemption,
      session && bySession(session),
    );
  const offline = {
    grant_type: 'fxa-credentials',
    client_id: ANDROID,
    scope: `profile ${SYNC_SCOPE}`,
    access_type: 'offline',
  };
  const register = async (authorizedBy: string, name: string) =>
    (await must<'id'>('/v1/account/device', { name, type: 'mobile', availableCommands: { open: 'key' } }, authorizedBy))
      .id;

  return {
    uid,
    email,
    owner,
    authorization,
    offline,
    send,
    must,
    login,
    authorize,
    redeem,
    register,
    signInPhone: async (name = 'Phone') => {
      const session = await login();
      const { refresh_token: refresh } = await redeem(await authorize(session), session);
      return { session, refresh, id: await register(`Bearer ${refresh}`, name) };
    },
    refreshTokenFor: async (session: string) => (await redeem(offline, session)).refresh_token,
    list: async (session = owner) =>
      (await must(
        '/v1/account/attached_clients',
        undefined,
        bySession(session),
      )) as unknown as readonly AttachedClient[],
    signOut: (ids: Partial<AttachedClient>, session = owner) =>
      must('/v1/account/attached_client/destroy', ids, bySession(session)),
    /** For each session, refresh token or access token, whether the service accepts it. */
    valid: (...tokens: readonly string[]) =>
      Promise.all(
        tokens.map(
          async (token) =>
            Boolean((await must<'active'>('/v1/introspect', { token })).active) ||
            (!token.includes('.') && (await send('/v1/session/status', undefined, bySession(token))).status === 200),
        ),
      ),
  };
}
