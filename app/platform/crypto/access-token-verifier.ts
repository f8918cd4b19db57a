/**
 * Verifies JWT access tokens. jose selects the key, but node:crypto checks the signature on the event loop: jose uses
 * Web Crypto, whose thread handoff costs more than the RSA operation.
 * @see RFC 9068, section 4
 */

import { KeyObject, verify, type webcrypto } from 'node:crypto';
import { errors, type JWTVerifyGetKey } from 'jose';
import { parseBoundedJson } from '../text/json-depth.ts';

const COMPACT_JWS = /^([\w-]+)\.([\w-]*)\.([\w-]*)$/;
const ACCESS_TOKEN_TYPE = /^(?:application\/)?at\+jwt$/i;
const MODULUS_BITS_MIN = 2048;

type Fields = Readonly<Record<string, unknown>>;

interface VerifyOptions {
  /** A resolver from jose's `createLocalJWKSet` or `createRemoteJWKSet`. */
  readonly keys: JWTVerifyGetKey;
  /** Undefined accepts any issuer. */
  readonly issuer: string | undefined;
  /** ms since the epoch */
  readonly now: number;
}

/**
 * Checks a token's RS256 signature, type, issuer and validity period.
 * @returns its claims
 * @throws JWSInvalid if the token is not a JWT, another JOSEError if it is rejected, or the error of `keys`
 */
export async function verifyAccessToken(token: string, { keys, issuer, now }: VerifyOptions): Promise<Fields> {
  const [, encodedHeader = '', payload = '', signature = ''] = COMPACT_JWS.exec(token) ?? [];
  const header = decodeObject(encodedHeader);
  if (typeof header?.['alg'] !== 'string') throw new errors.JWSInvalid('the token is not a JWT');
  if (header['alg'] !== 'RS256') throw new errors.JOSEAlgNotAllowed('"alg" must be RS256');
  if ('crit' in header)
    throw new errors.JOSENotSupported(`"crit": got ${JSON.stringify(header['crit'])}, allowed: none`);
  const key = (await keys({ ...header, alg: 'RS256' }, { payload, signature })) as webcrypto.CryptoKey;
  if ((key.algorithm as webcrypto.RsaKeyAlgorithm).modulusLength < MODULUS_BITS_MIN)
    throw new errors.JWKSInvalid(`the signing key has fewer than ${MODULUS_BITS_MIN} bits`);
  const signed = Buffer.from(`${encodedHeader}.${payload}`);
  if (!verify('sha256', signed, KeyObject.from(key), Buffer.from(signature, 'base64url')))
    throw new errors.JWSSignatureVerificationFailed();
  if (typeof header['typ'] !== 'string' || !ACCESS_TOKEN_TYPE.test(header['typ']))
    throw new errors.JWTInvalid('"typ" must be at+jwt');
  const claims = decodeObject(payload);
  if (claims === undefined) throw new errors.JWTInvalid('the claims are not a JSON object');
  if (issuer !== undefined && claims['iss'] !== issuer) throw new errors.JWTInvalid(`"iss" must be ${issuer}`);
  checkTimes(claims, Math.floor(now / 1000));
  return claims;
}

function checkTimes(claims: Fields, seconds: number): void {
  const { exp, nbf = 0, iat = 0 } = claims;
  if (typeof exp !== 'number' || typeof nbf !== 'number' || typeof iat !== 'number')
    throw new errors.JWTInvalid('"exp" is required, and "exp", "nbf" and "iat" must be numbers');
  if (nbf > seconds) throw new errors.JWTInvalid('the token is not valid yet');
  if (exp <= seconds) throw new errors.JWTExpired('the token has expired', claims, 'exp');
}

function decodeObject(encoded: string): Fields | undefined {
  try {
    const value = parseBoundedJson(Buffer.from(encoded, 'base64url').toString());
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;
  } catch {
    return undefined;
  }
}
