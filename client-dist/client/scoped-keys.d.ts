/**
 * Derives the Sync encryption key on the client from kB, the account's password-protected master key, and encrypts it
 * to the browser's public key.
 */
/** A scoped key (the encryption key for one OAuth scope), in the JWK format that browsers expect. */
export interface ScopedKey {
    readonly kty: 'oct';
    readonly scope: string;
    /** 64 bytes in base64url: the encryption key followed by the signing key. */
    readonly k: string;
    /** kB's creation time in ms and a base64url prefix of its SHA-256. The client sends this to the token server. */
    readonly kid: string;
}
/**
 * Derives the Sync key, which predates other scoped keys and uses a different derivation.
 * @param options.kB 64 hex characters
 * @param options.keysChangedAt ms
 * @param options.scope the scope that the browser requested. @default the Firefox Sync scope
 */
export declare function deriveSyncKey({ kB, keysChangedAt, scope, }: {
    kB: string;
    keysChangedAt: number;
    scope?: string;
}): ScopedKey;
/**
 * Encrypts scoped keys as a JWE for the browser.
 * @param keysJwk the browser's P-256 public key, as a base64url-encoded JWK
 * @throws if WebCrypto is unavailable because the page is not served over HTTPS or from localhost
 * @see RFC 7516, 7.1; RFC 7518, 4.6
 */
export declare function encryptForBrowser(keys: readonly ScopedKey[], keysJwk: string): Promise<string>;
