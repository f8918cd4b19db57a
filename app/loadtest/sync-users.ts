/** Creates valid or deliberately invalid BrowserID assertions for new and returning load test users. */

import { randomUUID } from 'node:crypto';
import {
  type AssertionKey,
  createAssertionKey,
  LOADTEST_HOST,
  makeAssertion,
} from '../domain/browserid/assertion-maker.ts';
import type { Flaw } from './flaws.ts';

/** A reserved name, so fetching the issuer's key always fails. @see RFC 6761, 6.4 */
const UNREACHABLE_HOST = 'nobody.invalid';

interface AssertionRequest {
  /** The numeric ID of a returning user. Omit it for a new user. */
  readonly user?: number | undefined;
  readonly flaw?: Flaw | undefined;
  /** The expiry time, in ms since the epoch. */
  readonly expiresAt: number;
}

/**
 * Returns a function that creates assertions for load test users.
 * @param issuerKey the load generators' key, which the token servers under test trust.
 * @param audience the origin of the token servers.
 */
export function createAssertionFactory(
  issuerKey: AssertionKey,
  audience: string,
): (request: AssertionRequest) => string {
  const userKey = createAssertionKey();
  const untrustedKey = createAssertionKey();
  return ({ user, flaw, expiresAt }) => {
    const issuer = flaw === 'unreachable' ? UNREACHABLE_HOST : LOADTEST_HOST;
    const assertion = makeAssertion({
      userKey,
      issuer,
      audience,
      issuerKey: flaw === 'forged' ? untrustedKey : issuerKey,
      email: `${user === undefined ? randomUUID() : `user${user}`}@${issuer}`,
      expiresAt: flaw === 'expired' ? 0 : expiresAt,
    });
    return flaw === 'malformed' ? assertion.replaceAll('.', '!') : assertion;
  };
}
