/**
 * Creates BrowserID key pairs and backed assertions, which a client uses to authenticate its user to a relying service.
 */
import { utf8ToBytes } from '@noble/hashes/utils.js';
const ALGORITHM = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
const MODULUS_BITS = 2048;
const PUBLIC_EXPONENT = new Uint8Array([1, 0, 1]);
/**
 * Generates an RSA key pair. This is slow, so reuse the pair for all certificates.
 * @throws DOMException or TypeError if WebCrypto is unavailable, for example on a page served without TLS.
 */
export async function makeBrowserIdKeyPair() {
    const { subtle } = globalThis.crypto;
    const parameters = { ...ALGORITHM, modulusLength: MODULUS_BITS, publicExponent: PUBLIC_EXPONENT };
    const { publicKey, privateKey } = await subtle.generateKey(parameters, false, ['sign', 'verify']);
    const { n = '', e = '' } = await subtle.exportKey('jwk', publicKey);
    return { publicKey: { algorithm: 'RS', n: toDecimalString(n), e: toDecimalString(e) }, privateKey };
}
/**
 * Signs an assertion for a relying service.
 * @param certificate the certificate that the accounts service issued for this key pair.
 * @param audience the relying service's origin. The assertion is valid only there.
 * @param expiresAt ms since the epoch.
 * @returns `certificate~assertion`, the format that relying services accept.
 * @see BrowserID, backed assertion; RFC 7515, compact serialization
 */
export async function makeBackedAssertion({ privateKey }, { certificate, audience, expiresAt }) {
    const header = { alg: 'RS256' };
    const signingInput = `${base64url(utf8ToBytes(JSON.stringify(header)))}.${base64url(utf8ToBytes(JSON.stringify({ exp: expiresAt, aud: audience })))}`;
    const signature = await globalThis.crypto.subtle.sign(ALGORITHM, privateKey, new Uint8Array(utf8ToBytes(signingInput)));
    return `${certificate}~${signingInput}.${base64url(new Uint8Array(signature))}`;
}
function base64url(bytes) {
    return btoa(String.fromCharCode(...bytes))
        .replaceAll('+', '-')
        .replaceAll('/', '_')
        .replaceAll('=', '');
}
function toDecimalString(base64urlNumber) {
    const bytes = atob(base64urlNumber.replaceAll('-', '+').replaceAll('_', '/'));
    return BigInt(`0x${[...bytes].map((byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join('')}`).toString();
}
