/**
 * Creates BrowserID key pairs and backed assertions, which a client uses to authenticate its user to a relying service.
 */
import type { BrowserIdPublicKey } from './client.ts';
export interface BrowserIdKeyPair {
    /** The public key in the format that the service certifies, with decimal numbers. */
    readonly publicKey: BrowserIdPublicKey;
    /** Not extractable. */
    readonly privateKey: CryptoKey;
}
/**
 * Generates an RSA key pair. This is slow, so reuse the pair for all certificates.
 * @throws DOMException or TypeError if WebCrypto is unavailable, for example on a page served without TLS.
 */
export declare function makeBrowserIdKeyPair(): Promise<BrowserIdKeyPair>;
/**
 * Signs an assertion for a relying service.
 * @param certificate the certificate that the accounts service issued for this key pair.
 * @param audience the relying service's origin. The assertion is valid only there.
 * @param expiresAt ms since the epoch.
 * @returns `certificate~assertion`, the format that relying services accept.
 * @see BrowserID, backed assertion; RFC 7515, compact serialization
 */
export declare function makeBackedAssertion({ privateKey }: BrowserIdKeyPair, { certificate, audience, expiresAt }: {
    certificate: string;
    audience: string;
    expiresAt: number;
}): Promise<string>;
