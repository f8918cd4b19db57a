/** Validates, rate-limits and signs certificate and access token requests. */

import { hash, randomBytes } from 'node:crypto';
import * as z from 'zod';
import { certificatePayload, certificateSigningInput } from '../../domain/browserid/certificate.ts';
import { clientPublicKey, missingKeyField } from '../../domain/browserid/public-key.ts';
import { ACCESS_TOKEN_SECONDS_MAX, accessTokenSigningInput } from '../../domain/oauth/access-token.ts';
import type { RateLimit } from '../../platform/concurrency/rate-limit.ts';
import type { Log } from '../../platform/log/log.ts';
import { accountLog } from '../../platform/log/log-limit.ts';
import type { LogFields } from '../../platform/log-fields.ts';
import type { SignaturePath } from './signature-batch.ts';
import type { SigningKeys } from './signing-keys.ts';

export const RETRY_AFTER_SECONDS = 5;
const TOKEN_ID_BYTES = 16;
/**
 * How far in the future an account timestamp may be. This exceeds any clock skew. Token servers store the newest
 * timestamp that they see and reject older ones, so a future timestamp would lock the user out until that time.
 */
const MAX_FUTURE_MS = 86_400_000;

const hexId = (characters: number) => z.string().regex(new RegExp(`^[0-9a-f]{${characters}}$`));

/** The request has no issuer domain, because that always comes from the keysigner's configuration. */
const certificateRequest = z.strictObject({
  uid: hexId(32),
  email: z.string().min(3).max(255),
  /** When the password was last set, in ms since the epoch. */
  generation: z.int().nonnegative(),
  /** When the session was created, in seconds since the epoch. */
  lastAuthAt: z.int().nonnegative(),
  /** When the user's Sync encryption key last changed, in ms since the epoch. */
  keysChangedAt: z.int().nonnegative(),
  deviceId: hexId(32).nullable(),
  /** A webhead of 0.10.0 omits it. */
  sessionStoredId: hexId(64).optional(),
  publicKey: clientPublicKey,
  durationMs: z.int().nonnegative(),
});
export type CertificateRequest = z.infer<typeof certificateRequest>;

/** The request has no issuer, because that always comes from the keysigner's configuration. */
const accessTokenRequest = z.strictObject({
  uid: hexId(32),
  clientId: hexId(16),
  scope: z.string().min(1).max(1024),
  sessionStoredId: hexId(64),
  /** When the password was last set, in ms since the epoch. */
  generation: z.int().nonnegative(),
  /** When the user's Sync encryption key last changed, in ms since the epoch. */
  keysChangedAt: z.int().nonnegative(),
  lifeSeconds: z.int().min(1).max(ACCESS_TOKEN_SECONDS_MAX),
  /** The period of the password history session that requests the token, in ms since the epoch. */
  passwordHistory: z.strictObject({ startsAt: z.int().nonnegative(), expiresAt: z.int().nonnegative() }).optional(),
});
export type AccessTokenRequest = z.infer<typeof accessTokenRequest>;

export interface SignerOptions {
  readonly log: Log;
  /** Keys that sign certificates. */
  readonly keys: SigningKeys;
  /** Keys that sign access tokens. They are separate so that a token can never pass as a certificate. */
  readonly tokenKeys: SigningKeys;
  readonly domain: string;
  /** The accounts service's public URL: the issuer of access tokens. */
  readonly issuer: string;
  readonly maxDurationMs: number;
  /** Signs account timestamps however far in the future they are. @default false */
  readonly allowsFutureTimes?: boolean | undefined;
  readonly perUid: RateLimit;
  readonly perCaller: RateLimit;
  readonly signaturesMax: number;
  readonly now: () => number;
}

/** The response to one signing request, whether single or batched. */
export interface SignatureResponse {
  readonly statusCode: number;
  readonly body: Readonly<Record<string, unknown>>;
  /** Seconds until the caller may retry. */
  readonly retryAfter?: number;
}

/** @param body the unvalidated request body. @throws SigningUnavailable */
export type SignatureHandler = (caller: string, body: unknown) => Promise<SignatureResponse>;

/** Creates the signing handlers, keyed by request path. Certificates and access tokens share the same limits. */
export function createSigners(options: SignerOptions): ReadonlyMap<string, SignatureHandler> {
  const sign = createLimitedSigner(options);
  const signers: Readonly<Record<SignaturePath, SignatureHandler>> = {
    '/v1/certificates': certificateSigner(options, sign),
    '/v1/access-tokens': accessTokenSigner(options, sign),
  };
  return new Map(Object.entries(signers));
}

function certificateSigner(options: SignerOptions, sign: LimitedSigner): SignatureHandler {
  const { keys, domain, maxDurationMs, now } = options;
  return async (caller, body) => {
    const parsed = certificateRequest.safeParse(body);
    if (!parsed.success) return badRequest('wrong request', formatIssues(parsed.error));
    const timestampErrors = futureTimestampErrors(parsed.data, options);
    if (timestampErrors.length > 0) return badRequest('wrong request', timestampErrors);
    const { uid, publicKey, durationMs, generation } = parsed.data;
    const missing = missingKeyField(publicKey);
    if (missing !== undefined) return badRequest('wrong request', [`publicKey.${missing}: missing`]);
    if (durationMs > maxDurationMs)
      return badRequest('duration too long', [`durationMs: got ${durationMs}, allowed: up to ${maxDurationMs}`]);
    const signed = await sign(keys, {
      caller,
      uid,
      buildInput: (kid) => certificateSigningInput(kid, certificatePayload({ ...parsed.data, domain }, now())),
      auditFields: { audit: 'certificate-signed', durationMs, generation, publicKey: fingerprint(publicKey) },
    });
    if (signed.outcome !== 'signed') return rejectionResponse(signed);
    return { statusCode: 200, body: { cert: signed.text } };
  };
}

function accessTokenSigner(options: SignerOptions, sign: LimitedSigner): SignatureHandler {
  const { tokenKeys, issuer, now } = options;
  return async (caller, body) => {
    const parsed = accessTokenRequest.safeParse(body);
    if (!parsed.success) return badRequest('wrong request', formatIssues(parsed.error));
    const timestampErrors = futureTimestampErrors(parsed.data, options);
    if (timestampErrors.length > 0) return badRequest('wrong request', timestampErrors);
    const { uid, clientId, scope, lifeSeconds, generation } = parsed.data;
    const id = randomBytes(TOKEN_ID_BYTES).toString('hex');
    const signed = await sign(tokenKeys, {
      caller,
      uid,
      buildInput: (kid) => accessTokenSigningInput({ ...parsed.data, issuer }, { kid, id, now: now() }),
      auditFields: { audit: 'access-token-signed', clientId, scope, lifeSeconds, generation },
    });
    if (signed.outcome !== 'signed') return rejectionResponse(signed);
    return { statusCode: 200, body: { accessToken: signed.text } };
  };
}

export function badRequest(error: string, faults: readonly string[]): SignatureResponse {
  return { statusCode: 400, body: { error, faults } };
}

/** Returns an error for each account timestamp that is too far in the future. */
function futureTimestampErrors(
  parsed: { readonly generation: number; readonly keysChangedAt: number },
  { now, allowsFutureTimes }: SignerOptions,
) {
  if (allowsFutureTimes === true) return [];
  const times = ['generation', 'keysChangedAt'] as const;
  return times
    .filter((name) => parsed[name] > now() + MAX_FUTURE_MS)
    .map((name) => `${name}: ${parsed[name]} is yet to come`);
}

export function formatIssues({ issues }: z.ZodError): readonly string[] {
  return issues.map(({ path, code }) => `${path.join('.') || 'body'}: ${code}`);
}

type SigningRejection = { readonly outcome: 'too-many'; readonly retryAfter: number } | { readonly outcome: 'busy' };

function rejectionResponse(rejection: SigningRejection): SignatureResponse {
  switch (rejection.outcome) {
    case 'too-many':
      return { statusCode: 429, body: { retryAfter: rejection.retryAfter }, retryAfter: rejection.retryAfter };
    case 'busy':
      return {
        statusCode: 503,
        body: { error: 'too many signatures in flight' },
        retryAfter: RETRY_AFTER_SECONDS,
      };
  }
}

interface SigningRequest {
  readonly caller: string;
  readonly uid: string;
  /** Builds the signing input for a key id. */
  readonly buildInput: (kid: string) => string;
  /** Additional fields for the audit log entry. */
  readonly auditFields: LogFields;
}

/** @throws SigningUnavailable */
type LimitedSigner = (
  keys: SigningKeys,
  signature: SigningRequest,
) => Promise<{ readonly outcome: 'signed'; readonly text: string } | SigningRejection>;

/** Creates a signer that enforces the concurrency and rate limits. */
function createLimitedSigner({ log, perUid, perCaller, signaturesMax }: SignerOptions): LimitedSigner {
  let inFlight = 0;
  return async (keys, { caller, uid, buildInput, auditFields }) => {
    if (inFlight >= signaturesMax) return { outcome: 'busy' };
    // Check the per-account limit first, so that one busy account cannot exhaust the shared per-caller limit.
    const retryAfter = perUid.take(uid) || perCaller.take(caller);
    if (retryAfter > 0) {
      const message = 'too many signatures';
      accountLog(log, uid, message).warn({ audit: 'signature-refused', caller, uid, retryAfter }, message);
      return { outcome: 'too-many', retryAfter };
    }
    inFlight += 1;
    try {
      const kid = keys.kid();
      const input = buildInput(kid);
      const text = `${input}.${await keys.sign(input)}`;
      log.info({ caller, uid, kid, ...auditFields }, 'signed');
      return { outcome: 'signed', text };
    } finally {
      inFlight -= 1;
    }
  };
}

/** Identifies the signed key in the log. */
function fingerprint(publicKey: CertificateRequest['publicKey']): string {
  return hash('sha256', JSON.stringify(publicKey), 'hex').slice(0, 16);
}
