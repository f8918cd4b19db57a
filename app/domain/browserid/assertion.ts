/**
 * Parses and validates BrowserID backed assertions: an issuer's certificate for a user's key, plus an assertion signed
 * with that key. Signatures are verified separately.
 */

import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../platform/text/json-depth.ts';
import type { SignedText } from './signatures.ts';
import { type SerializedKey, serializedKeySchema } from './verification-key.ts';

type Claims = Readonly<Record<string, unknown>>;

interface SignedClaims {
  readonly signed: SignedText;
  readonly claims: Claims;
}

interface BackedAssertion {
  readonly certificate: SignedClaims;
  readonly assertion: SignedClaims;
}

/** The user, key and issuer from a certificate. */
export interface AttestedUser {
  readonly email: string;
  /** The host that claims to have signed the certificate. Not verified yet. */
  readonly issuer: string;
  readonly userKey: SerializedKey;
  /** The certificate's claims. Integers above 2^53 are `bigint`. */
  readonly claims: Claims;
}

/** The reason for rejecting an assertion. */
export type AssertionErrorKind = 'malformed' | 'chain' | 'audience' | 'expired' | 'issuer' | 'signature';

export class AssertionRefused extends Error {
  override readonly name = 'AssertionRefused';
  readonly fault: AssertionErrorKind;
  constructor(fault: AssertionErrorKind, message: string) {
    super(message);
    this.fault = fault;
  }
}

/** Allowed clock skew for `iat`. Issuers backdate certificates by the same amount. */
const CLOCK_SKEW_MS = 10_000;

const EMAIL = /^[\w!#$%&'*+/=?^`{|}~.-]{1,64}@([\w.-]{1,190}(?::\d{1,5})?)$/;
const HOST = /^[\w.-]{1,190}(?::\d{1,5})?$/;
const BASE64URL = /^[\w-]+$/;
/** Matches a JSON integer of 16 or more digits. */
const LONG_NUMBER = /[:[,]\s*-?\d{16}/;

/** Parses `certificate~assertion` or the older base64url bundle format. @throws AssertionRefused */
export function readBackedAssertion(text: string): BackedAssertion {
  const { certificates, assertion } = text.includes('~') ? splitParts(text) : readBundle(text);
  const [certificate, ...chain] = certificates;
  if (certificate === undefined) throw malformed('no certificate');
  if (chain.length > 0) throw new AssertionRefused('chain', 'a chain of certificates');
  return { certificate: parseJws(certificate), assertion: parseJws(assertion) };
}

interface EncodedAssertion {
  readonly certificates: readonly string[];
  readonly assertion: string;
}

function splitParts(text: string): EncodedAssertion {
  const parts = text.split('~');
  return { certificates: parts.slice(0, -1), assertion: parts.at(-1) ?? '' };
}

function readBundle(text: string): EncodedAssertion {
  const { certificates, assertion } = readJson(text);
  const isBundle = Array.isArray(certificates) && certificates.every((item) => typeof item === 'string');
  if (!isBundle || typeof assertion !== 'string') throw malformed('neither an assertion nor a bundle');
  return { certificates, assertion };
}

/** Parses a compact JWS. @see RFC 7515, 3.1 */
function parseJws(text: string): SignedClaims {
  const [header = '', payload = '', signature = '', ...extraSegments] = text.split('.');
  if (extraSegments.length > 0 || !BASE64URL.test(signature)) throw malformed('a part is not signed text');
  const { alg: algorithm } = readJson(header);
  if (typeof algorithm !== 'string') throw malformed('no algorithm');
  const signed = { algorithm, text: text.slice(0, -signature.length - 1), signature };
  return { signed, claims: readJson(payload) };
}

function readJson(base64url: string): Claims {
  if (!BASE64URL.test(base64url)) throw malformed('not base64url');
  const text = Buffer.from(base64url, 'base64url').toString('utf8');
  if (isJsonTooDeep(text)) throw malformed(`JSON is nested more than ${JSON_DEPTH_MAX} levels deep`);
  let value: unknown;
  try {
    value = LONG_NUMBER.test(text) ? JSON.parse(text, reviveBigInt) : JSON.parse(text);
  } catch {
    throw malformed('not JSON');
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw malformed('no object');
  return value as Claims;
}

/** A JSON.parse reviver that returns large integers as `bigint` instead of rounding them. */
function reviveBigInt(_name: string, value: unknown, { source }: { readonly source?: string } = {}): unknown {
  const isRounded = typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source ?? '');
  return isRounded ? BigInt(source ?? '') : value;
}

/**
 * Validates the assertion's audience and expiry, and extracts the user. The caller then runs the more expensive checks:
 * {@link checkCertificateTimes}, issuer trust and signatures.
 * @param audience the expected origin.
 * @param now ms since the epoch.
 * @throws AssertionRefused for the first failed check. Clients depend on the order.
 */
export function validateAndExtractUser(
  { certificate, assertion }: BackedAssertion,
  { audience, now }: { readonly audience: string; readonly now: number },
): AttestedUser {
  if (!isAudience(assertion.claims['aud'], audience)) throw new AssertionRefused('audience', 'for another audience');
  checkTimes(assertion.claims, now);
  const { iss: issuer, principal, 'public-key': originalFormatKey, pubkey: newerFormatKey } = certificate.claims;
  const email = typeof principal === 'object' && principal !== null ? Reflect.get(principal, 'email') : undefined;
  if (typeof email !== 'string' || !EMAIL.test(email)) throw malformed('no e-mail address');
  if (typeof issuer !== 'string' || !HOST.test(issuer)) throw malformed('no issuer');
  const userKey = serializedKeySchema.safeParse(originalFormatKey ?? newerFormatKey);
  if (!userKey.success) throw malformed('no key of the user');
  return { email, issuer, userKey: userKey.data, claims: certificate.claims };
}

/** @throws AssertionRefused when the certificate has expired, or is not valid yet. */
export function checkCertificateTimes({ certificate }: BackedAssertion, now: number): void {
  checkTimes(certificate.claims, now);
}

/** Returns the domain of an email address. */
export function hostOf(email: string): string {
  return email.slice(email.indexOf('@') + 1);
}

function checkTimes({ exp, iat }: Claims, now: number): void {
  if (!isTime(exp)) throw malformed('no end of validity');
  if (iat !== undefined && !isTime(iat)) throw malformed('no time of issue');
  if (exp <= now) throw new AssertionRefused('expired', 'expired');
  if (iat !== undefined && iat > now + CLOCK_SKEW_MS) throw new AssertionRefused('expired', 'issued later than now');
}

function isTime(value: unknown): value is number | bigint {
  return typeof value === 'bigint' || (typeof value === 'number' && Number.isFinite(value));
}

/** Whether the asserted audience equals the expected origin after URL normalization. */
function isAudience(asserted: unknown, audience: string): boolean {
  if (typeof asserted !== 'string') return false;
  if (asserted === audience) return true;
  const url = URL.parse(asserted);
  return (
    url !== null &&
    url.origin === audience &&
    [url.username, url.password, url.search, url.hash].every((part) => part === '') &&
    url.pathname === '/'
  );
}

function malformed(reason: string): AssertionRefused {
  return new AssertionRefused('malformed', `not a backed assertion: ${reason}`);
}
