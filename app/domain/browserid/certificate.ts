/**
 * Builds BrowserID certificates, in which the identity provider binds a client's public key to an account. Pure
 * functions.
 */

/** Certificates are backdated to allow for clock skew at relying services. */
const BACKDATE_MS = 10_000;

interface CertificateInput {
  /** The account id, 32 hex characters. */
  readonly uid: string;
  /** The host of the identity provider's public URL, including any non-default port. */
  readonly domain: string;
  readonly email: string;
  /** In ms. Increases with every password change or reset. */
  readonly generation: number;
  /** When the session was created, in seconds. */
  readonly lastAuthAt: number;
  /** When the user's Sync encryption key (kB) last changed, in ms. */
  readonly keysChangedAt: number;
  /** The session's device id, 32 hex characters. */
  readonly deviceId: string | null;
  /** The stored id of the session, so that its sign-out can end Sync. */
  readonly sessionStoredId?: string | undefined;
  /** The client's key, passed through unchanged. */
  readonly publicKey: Readonly<Record<string, unknown>>;
  readonly durationMs: number;
}

/**
 * Builds a certificate's claims. Times are in ms, as BrowserID specifies, except `fxa-lastAuthAt`.
 * @param now ms since the epoch.
 */
export function certificatePayload(input: CertificateInput, now: number): Readonly<Record<string, unknown>> {
  return {
    iss: input.domain,
    iat: now - BACKDATE_MS,
    exp: now + input.durationMs,
    'public-key': input.publicKey,
    principal: { email: `${input.uid}@${input.domain}` },
    sid: input.sessionStoredId,
    'fxa-generation': input.generation,
    'fxa-lastAuthAt': input.lastAuthAt,
    'fxa-verifiedEmail': input.email,
    'fxa-deviceId': input.deviceId,
    'fxa-tokenVerified': true,
    'fxa-keysChangedAt': input.keysChangedAt,
  };
}

/** Returns the JWS signing input: the encoded header and payload. @see RFC 7515, 5.1 */
export function certificateSigningInput(kid: string, payload: Readonly<Record<string, unknown>>): string {
  const encode = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');
  return `${encode({ alg: 'RS256', kid })}.${encode(payload)}`;
}
