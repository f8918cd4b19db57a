/**
 * A baseline worker for the token server benchmarks. It verifies BrowserID assertions sequentially, with our code or
 * with Mozilla's library.
 */

import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { readBackedAssertion, validateAndExtractUser } from '../../../app/domain/browserid/assertion.ts';
import { createSignatureVerifier } from '../../../app/domain/browserid/signatures.ts';
import { verifyByLibrary } from '../../rigs/browserid-library.ts';
import { handleParentRequests } from '../parent-requests.ts';

export interface Verification {
  /** The verifier to use. */
  readonly by: 'us' | 'library';
  readonly assertions: readonly string[];
  readonly audience: string;
  /** The issuer's BrowserID support document, which contains its public key. */
  readonly document: Readonly<Record<string, unknown>>;
  /** How long to run. */
  readonly ms: number;
}

/**
 * The npm package `browserid-crypto` imports `libs/` bundles that it does not include. The hook below resolves those
 * imports to this file.
 */
const LIBS_REPLACEMENT = join(import.meta.dirname, '../../rigs/browserid-crypto-libs.cjs');
registerHooks({
  resolve: (specifier, context, next) =>
    next(/\/libs\/(?:all|minimal)$/.test(specifier) ? LIBS_REPLACEMENT : specifier, context),
});

const { check } = createSignatureVerifier();

handleParentRequests(async (request: Verification) => ({ perSecond: await measureVerificationRate(request) }));

async function measureVerificationRate({ by, assertions, audience, document, ms }: Verification): Promise<number> {
  const issuerKeys = [JSON.stringify(document['public-key'])];
  const verifyWithOurCode = (assertion: string) => {
    const backedAssertion = readBackedAssertion(assertion);
    const { userKey } = validateAndExtractUser(backedAssertion, { audience, now: Date.now() });
    const { certificate, assertion: userAssertion } = backedAssertion;
    if (!check({ certificate: certificate.signed, assertion: userAssertion.signed, issuerKeys, userKey }))
      throw new Error('a valid assertion was rejected');
  };
  const startedAt = performance.now();
  let count = 0;
  while (performance.now() - startedAt < ms) {
    const assertion = assertions[count % assertions.length] ?? '';
    if (by === 'us') verifyWithOurCode(assertion);
    else await verifyByLibrary({ assertion, audience, document });
    count += 1;
  }
  return (1000 * count) / (performance.now() - startedAt);
}
