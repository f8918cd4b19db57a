/**
 * The client side of onepw, the password protocol of Firefox Accounts. It derives credentials from a password and
 * decrypts the server's key bundle.
 * An account has two master keys, kA and kB. The server returns kB only in wrapped form (`wrapKb`). The client unwraps
 * it with `unwrapBkey`, which is derived from the password.
 */
/** The key bundle was modified in transit or belongs to another token. */
export declare class KeyBundleBroken extends Error {
    readonly name = "KeyBundleBroken";
}
export interface ClientCredentials {
    /** The email address used as the salt. A different spelling yields different credentials. */
    readonly email: string;
    /** 64 hex characters. Sent to the server in place of the password. */
    readonly authPW: string;
    /** 32 bytes; never leaves the client. */
    readonly unwrapBkey: Uint8Array;
}
/** Derives a client's credentials. @see onepw protocol, quickStretchedPW */
export declare function deriveCredentials(email: string, password: string): Promise<ClientCredentials>;
export interface ClientTokenKeys {
    /** 64 hex characters; the Hawk id. */
    readonly id: string;
    readonly hawkKey: Uint8Array;
    readonly bundleKey: Uint8Array;
}
export type ClientTokenKind = 'sessionToken' | 'keyFetchToken' | 'passwordChangeToken' | 'passwordForgotToken' | 'accountResetToken';
/** Derives the id and the keys of a token. @param token 64 hex characters */
export declare function deriveTokenKeys(kind: ClientTokenKind, token: string): ClientTokenKeys;
export interface AccountKeys {
    /** 64 hex characters. Never changes. */
    readonly kA: string;
    /** 64 hex characters. Changes when the password is reset by email. */
    readonly kB: string;
}
/**
 * Verifies and decrypts a key bundle.
 * @param bundle 192 hex characters, as returned by GET /account/keys.
 * @returns kA and wrapKb, 32 bytes each.
 * @throws KeyBundleBroken if the MAC is invalid.
 */
export declare function openKeyBundle(bundleKey: Uint8Array, bundle: string): {
    kA: Uint8Array;
    wrapKb: Uint8Array;
};
/** XORs two byte arrays of equal length. Used to wrap and unwrap kB. */
export declare function xor(left: Uint8Array, right: Uint8Array): Uint8Array;
