/** Authenticates BrowserID assertions. Runs the cheap checks first, then issuer trust, and signatures last. */

import { readSessionId } from '../../../domain/assignments/token-payload.ts';
import {
  type AssertionErrorKind,
  AssertionRefused,
  checkCertificateTimes,
  hostOf,
  readBackedAssertion,
  validateAndExtractUser,
} from '../../../domain/browserid/assertion.ts';
import { LOADTEST_HOST } from '../../../domain/browserid/assertion-maker.ts';
import type { Count } from '../../../platform/metrics/metrics.ts';
import type { AssertionVerifier } from '../signature-verifier.ts';
import { type TokenErrorCode, TokenRefused } from '../token-errors.ts';
import { type Issuers, IssuerUnavailable } from './issuers.ts';
import { parseNumericClaim, type VerifiedIdentity } from './proof.ts';

interface BrowserIdOptions {
  /** The required audience origin. */
  readonly audience: string;
  readonly issuers: Issuers;
  readonly verifier: AssertionVerifier;
  readonly count: Count;
  readonly now: () => number;
}

/** Maps each assertion error to a client error code and a metric name. */
const ASSERTION_ERRORS: Readonly<Record<AssertionErrorKind, readonly [TokenErrorCode, string]>> = {
  malformed: ['INVALID_CREDENTIALS', 'invalid_assertion'],
  chain: ['INVALID_CREDENTIALS', 'unsupported_cert_chain_error'],
  audience: ['INVALID_CREDENTIALS', 'audience_mismatch_error'],
  expired: ['INVALID_TIMESTAMP', 'expired_signature_error'],
  issuer: ['INVALID_CREDENTIALS', 'invalid_issuer_error'],
  signature: ['INVALID_CREDENTIALS', 'invalid_signature_error'],
};

/**
 * Creates a function that verifies an assertion and returns the identity. It throws TokenRefused or
 * VerifierUnavailable.
 */
export function createBrowserIdAuthenticator(
  options: BrowserIdOptions,
): (assertion: string, clientState: string) => Promise<VerifiedIdentity> {
  const { count } = options;
  return async (assertion, clientState) => {
    try {
      const { issuer, email, claims } = await verify(options, assertion);
      count(issuer === LOADTEST_HOST ? 'token.assertion.loadtest' : 'token.assertion.verify_success');
      return identityFromClaims(claims, { email, clientState });
    } catch (cause) {
      if (cause instanceof AssertionRefused) {
        const [code, name] = ASSERTION_ERRORS[cause.fault];
        count('token.assertion.verify_failure');
        count(`token.assertion.${name}`);
        throw new TokenRefused(code, { cause });
      }
      if (cause instanceof IssuerUnavailable) {
        count('token.assertion.verify_failure');
        count('token.assertion.connection_error');
        throw new TokenRefused('ISSUER_UNAVAILABLE', { cause });
      }
      throw cause;
    }
  };
}

async function verify({ audience, issuers, verifier, now }: BrowserIdOptions, text: string) {
  const backedAssertion = readBackedAssertion(text);
  const user = validateAndExtractUser(backedAssertion, { audience, now: now() });
  const { issuer, email, userKey } = user;
  if (!(await issuers.isTrustedFor(issuer, hostOf(email))))
    throw new AssertionRefused('issuer', 'the issuer is not trusted for this user');
  checkCertificateTimes(backedAssertion, now());
  const issuerKeys = await issuers.keysOf(issuer);
  const { certificate, assertion } = backedAssertion;
  const check = { certificate: certificate.signed, assertion: assertion.signed, issuerKeys, userKey };
  if (!(await verifier.verify(check))) throw new AssertionRefused('signature', 'invalid signature');
  return user;
}

function identityFromClaims(
  claims: Readonly<Record<string, unknown>>,
  { email, clientState }: Pick<VerifiedIdentity, 'email' | 'clientState'>,
): VerifiedIdentity {
  const { 'fxa-deviceId': deviceId, 'fxa-tokenVerified': isVerified = true } = claims;
  // The user has not confirmed the session yet.
  if (isVerified !== true) throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the session is not confirmed' });
  return {
    email,
    clientState,
    generation: parseNumericClaim(claims['fxa-generation'], 'INVALID_GENERATION'),
    keysChangedAt: parseNumericClaim(claims['fxa-keysChangedAt'], 'MALFORMED_KEYS_CHANGED_AT'),
    deviceId: typeof deviceId === 'string' ? deviceId : undefined,
    sessionId: readSessionId(claims),
  };
}
