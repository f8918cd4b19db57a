/** Verifies assertion signatures on the libuv thread pool, with a bounded queue and a timeout. */

import { readBackedAssertion } from '../../domain/browserid/assertion.ts';
import { createAssertionKey, makeAssertion } from '../../domain/browserid/assertion-maker.ts';
import { createSignatureVerifier, type SignatureCheck } from '../../domain/browserid/signatures.ts';
import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';

/** Clients time out after this long. */
const VERIFY_TIMEOUT_MS = 5000;

/** The queue is full or the self-test failed. */
export class VerifierUnavailable extends Error {
  override readonly name = 'VerifierUnavailable';
}

export interface AssertionVerifier {
  /**
   * Whether both signatures of an assertion are valid.
   * @throws VerifierUnavailable if the queue is full, or CallTimedOut on timeout.
   */
  verify(check: SignatureCheck): Promise<boolean>;
}

/** @param waitingMax the maximum number of running and queued verifications. Further calls fail immediately. */
export function createAssertionVerifier({ waitingMax }: { waitingMax: number }): AssertionVerifier {
  const { checkLater } = createSignatureVerifier();
  let pending = 0;
  return {
    verify: async (check) => {
      if (pending >= waitingMax)
        throw new VerifierUnavailable(`${waitingMax} assertions are already pending verification`);
      pending += 1;
      // Hold the slot until the thread finishes, even if the caller has timed out.
      const verification = checkLater(check).finally(() => {
        pending -= 1;
      });
      return withTimeout(verification, VERIFY_TIMEOUT_MS);
    },
  };
}

/** Creates a health check that verifies a known-good assertion and throws VerifierUnavailable if that fails. */
export function createCanary(verifier: AssertionVerifier): () => Promise<void> {
  const key = createAssertionKey();
  const { certificate, assertion } = readBackedAssertion(
    makeAssertion({
      issuerKey: key,
      userKey: key,
      issuer: 'canary.invalid',
      email: 'canary@canary.invalid',
      audience: 'https://canary.invalid',
      expiresAt: 0,
    }),
  );
  const issuerKeys = [JSON.stringify(key.publicKey)];
  const check = { certificate: certificate.signed, assertion: assertion.signed, issuerKeys, userKey: key.publicKey };
  return async () => {
    if (!(await verifier.verify(check)))
      throw new VerifierUnavailable('the self-test failed: a valid signature was rejected');
  };
}
