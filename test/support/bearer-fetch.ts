/** Sends requests as newer clients do, with a bearer token ID instead of a Hawk signature. */

import { deriveToken, type TokenKind } from '../../app/domain/accounts/tokens.ts';

/** The prefixes that clients hard-code. */
export const PREFIX_OF: Readonly<Record<TokenKind, string>> = {
  sessionToken: 'fxs',
  keyFetchToken: 'fxk',
  passwordChangeToken: 'fxpc',
  passwordForgotToken: 'fxpf',
  accountResetToken: 'fxar',
};

export function tokenIdOf(token: string, kind: TokenKind = 'sessionToken'): string {
  return deriveToken(kind, Buffer.from(token, 'hex')).tokenId.toString('hex');
}

/** Returns the Authorization header for a token. */
export function bearer(kind: TokenKind, token: string): { readonly authorization: string } {
  return { authorization: `Bearer ${PREFIX_OF[kind]}_${tokenIdOf(token, kind)}` };
}

/** The token kind by path suffix. All other paths use a session token. */
const TOKEN_KIND_BY_PATH: readonly (readonly [string, TokenKind])[] = [
  ['/account/keys', 'keyFetchToken'],
  ['/password/change/finish', 'passwordChangeToken'],
  ['/account/reset', 'accountResetToken'],
  ...['resend_code', 'verify_code', 'status'].map(
    (step) => [`/password/forgot/${step}`, 'passwordForgotToken'] as const,
  ),
];

/** Wraps `fetch` to replace each Hawk header with the equivalent Bearer header. */
export function bearerFetch(fetch: typeof globalThis.fetch): typeof globalThis.fetch {
  return (url, init) => {
    const headers = new Headers(init?.headers);
    const id = /^Hawk id="([0-9a-f]+)"/.exec(headers.get('authorization') ?? '')?.[1];
    if (id === undefined) return fetch(url, init);
    const { pathname } = new URL(String(url));
    const [, kind] = TOKEN_KIND_BY_PATH.find(([end]) => pathname.endsWith(end)) ?? ['', 'sessionToken' as const];
    headers.set('authorization', `Bearer ${PREFIX_OF[kind]}_${id}`);
    return fetch(url, { ...init, headers });
  };
}
