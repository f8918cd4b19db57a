/** Builds JWT access tokens, which other services can verify using only the published keys. Pure functions. */

/** The maximum token lifetime. */
export const ACCESS_TOKEN_SECONDS_MAX = 21_600;

interface AccessTokenClaims {
  /** The accounts service's public URL. */
  readonly issuer: string;
  readonly uid: string;
  readonly clientId: string;
  readonly scope: string;
  /**
   * The stored id of the issuing session or refresh token. Once that is revoked, this service rejects the access token.
   */
  readonly sessionStoredId: string;
  /** The account's generation when the token is signed. It increases with every password change or reset. */
  readonly generation: number;
  /** When the user's Sync encryption key last changed, in ms since the epoch. */
  readonly keysChangedAt: number;
  readonly lifeSeconds: number;
  /** Set only for a password history session: its period, in ms since the epoch. The token does not outlast it. */
  readonly passwordHistory?: { readonly startsAt: number; readonly expiresAt: number } | undefined;
}

/**
 * Returns the JWS signing input: the encoded header and payload.
 * @param options.id the unique token id, 16 random bytes in hex. `now` is in ms.
 * @see RFC 9068. The `fxa-` claims and `password_history_at` are for the token server.
 */
export function accessTokenSigningInput(
  claims: AccessTokenClaims,
  { kid, id, now }: { readonly kid: string; readonly id: string; readonly now: number },
): string {
  const issuedAt = Math.floor(now / 1000);
  const sessionExpiresAt = claims.passwordHistory?.expiresAt ?? Number.POSITIVE_INFINITY;
  const payload = {
    iss: claims.issuer,
    aud: claims.clientId,
    sub: claims.uid,
    client_id: claims.clientId,
    scope: claims.scope,
    sid: claims.sessionStoredId,
    jti: id,
    iat: issuedAt,
    exp: Math.min(issuedAt + claims.lifeSeconds, Math.floor(sessionExpiresAt / 1000)),
    'fxa-generation': claims.generation,
    'fxa-keysChangedAt': claims.keysChangedAt,
    password_history_at: claims.passwordHistory?.startsAt,
  };
  return `${encode({ alg: 'RS256', typ: 'at+jwt', kid })}.${encode(payload)}`;
}

function encode(value: unknown): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url');
}
