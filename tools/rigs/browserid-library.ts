/** Wraps Mozilla's BrowserID libraries for interoperability tests, with keys that both implementations can use. */

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { AssertionKey } from '../../app/domain/browserid/assertion-maker.ts';
import { dsaPrivateKey } from '../../app/domain/browserid/dsa-key.ts';
import type { BrowserIdAlgorithm, SerializedKey } from '../../app/domain/browserid/verification-key.ts';

const load = createRequire(join(process.cwd(), 'package.json'));

interface LibraryKey {
  serialize(): string;
}
type Done = (error: unknown, result: string) => void;
interface Library {
  generateKeypair(
    options: { algorithm: string; keysize: number },
    done: (error: unknown, pair: { publicKey: LibraryKey; secretKey: LibraryKey }) => void,
  ): void;
  loadSecretKey(text: string): LibraryKey;
  loadPublicKey(text: string): LibraryKey;
  cert: {
    sign(subject: object, times: object, more: object, key: LibraryKey, done: Done): void;
    bundle(certificates: readonly string[], assertion: string): string;
  };
  assertion: { sign(claims: object, times: object, key: LibraryKey, done: Done): void };
}

function openLibrary(): Library {
  const library = load('browserid-crypto/lib/jwcrypto.js') as Library;
  load('browserid-crypto/lib/algs/ds.js');
  load('browserid-crypto/lib/algs/rs.js');
  return library;
}

export interface SharedKey extends AssertionKey {
  /** The same key pair in the library's format. */
  readonly library: { readonly publicKey: LibraryKey; readonly secretKey: LibraryKey };
}

const SIZES: Readonly<Record<BrowserIdAlgorithm, number>> = {
  RS64: 64,
  RS128: 128,
  RS256: 256,
  DS128: 128,
  DS256: 256,
};
export const ALGORITHMS = Object.keys(SIZES) as BrowserIdAlgorithm[];

/** Creates a key pair that both the library and our code can sign with. */
export async function createSharedKey(algorithm: BrowserIdAlgorithm): Promise<SharedKey> {
  const library = openLibrary();
  const keysize = SIZES[algorithm];
  if (algorithm.startsWith('RS')) {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 8 * keysize });
    const { n, e, d } = decimals(privateKey);
    const publicKey: SerializedKey = { algorithm: 'RS', n, e };
    const pair = {
      publicKey: library.loadPublicKey(JSON.stringify(publicKey)),
      secretKey: library.loadSecretKey(JSON.stringify({ ...publicKey, d })),
    };
    return { algorithm, publicKey, privateKey, library: pair };
  }
  const pair = await promisify(library.generateKeypair)({ algorithm: 'DS', keysize });
  const publicKey: SerializedKey & { p: string; q: string; g: string } = JSON.parse(pair.publicKey.serialize());
  const { x }: { x: string } = JSON.parse(pair.secretKey.serialize());
  const group = { p: bytes(publicKey.p), q: bytes(publicKey.q), g: bytes(publicKey.g) };
  return { algorithm, publicKey, privateKey: dsaPrivateKey(group, bytes(x)), library: pair };
}

function decimals(key: KeyObject): { n: string; e: string; d: string } {
  const { n = '', e = '', d = '' } = key.export({ format: 'jwk' });
  const decimal = (text: string) => BigInt(`0x${Buffer.from(text, 'base64url').toString('hex')}`).toString();
  return { n: decimal(n), e: decimal(e), d: decimal(d) };
}

function bytes(hex: string): Buffer {
  return Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
}

interface LibraryAssertion {
  readonly issuerKey: SharedKey;
  readonly userKey: SharedKey;
  readonly issuer: string;
  readonly email: string;
  readonly audience: string;
  readonly expiresAt: number;
}

/** Creates a backed assertion with the library, as the test suites of relying services do. */
export async function makeLibraryAssertion(input: LibraryAssertion): Promise<string> {
  const { issuerKey, userKey, issuer, email, audience } = input;
  const { cert, assertion } = openLibrary();
  const expiresAt = new Date(input.expiresAt);
  const subject = { publicKey: userKey.library.publicKey, principal: { email } };
  const times = { issuer, expiresAt, issuedAt: new Date(input.expiresAt - 3_600_000) };
  const certificate = await promisify(cert.sign)(subject, times, {}, issuerKey.library.secretKey);
  const signed = await promisify(assertion.sign)({}, { audience, expiresAt }, userKey.library.secretKey);
  return cert.bundle([certificate], signed);
}

interface Verifier {
  verify(
    options: {
      assertion: string;
      audience: string;
      now?: Date;
      httpRequest(domain: string, path: string, respond: HttpCallback): void;
    },
    done: (error: unknown, verified: unknown) => void,
  ): void;
}
type HttpCallback = (error: null, statusCode: number, headers: Record<string, string>, body: string) => void;

/** Loads the verifier that relying services use. */
export function openVerifier(): Verifier {
  return load('browserid-local-verify') as Verifier;
}

/**
 * Verifies an assertion as relying services do, and rejects with the reason if it is invalid.
 * @param document the issuer's support document.
 * @returns the verified claims.
 */
export function verifyByLibrary(options: {
  readonly assertion: string;
  readonly audience: string;
  readonly document: unknown;
}): Promise<unknown> {
  const { assertion, audience, document } = options;
  const httpRequest = (_domain: string, _path: string, respond: HttpCallback) =>
    respond(null, 200, { 'content-type': 'application/json' }, JSON.stringify(document));
  return new Promise((resolve, reject) =>
    openVerifier().verify({ assertion, audience, httpRequest }, (error, verified) =>
      error === null ? resolve(verified) : reject(new Error(String(error))),
    ),
  );
}
