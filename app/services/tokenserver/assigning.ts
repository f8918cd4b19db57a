/**
 * Resolves a user's storage node for the token server. The common case is a single read. Any change is sent to a
 * dbwriter, the service that writes to the store.
 */

import type { AssignmentWriter } from '../../dbwriter-protocol/table.ts';
import { isAccountRetired } from '../../domain/assignments/admission.ts';
import { decideUser, type UserClaims } from '../../domain/assignments/decide-user.ts';
import type { Count } from '../../platform/metrics/metrics.ts';
import type { Assignment, AssignmentReader, ServiceUser } from '../../storage/assignment-ports.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import type { Admit } from './admitting.ts';
import type { VerifiedIdentity } from './proofs/proof.ts';
import { TokenRefused, userRejectionError } from './token-errors.ts';

interface AssigningOptions {
  readonly reader: AssignmentReader;
  readonly writer: AssignmentWriter;
  readonly admit: Admit;
  readonly onAdmitted?: ((identity: VerifiedIdentity) => void) | undefined;
  /** Whether new users are assigned a node. */
  readonly newUsers: boolean;
  readonly count: Count;
  /** Receives the failures to read a session. They stop no request, because our storage service checks it too. */
  readonly onSessionError?: (error: unknown) => void;
}

interface AssignedUser extends UserClaims, Pick<Assignment, 'uid' | 'node'> {
  /** The service's endpoint URL pattern. */
  readonly pattern: string;
}

interface AssignRequest {
  readonly service: string;
  readonly proof: VerifiedIdentity;
}

/** Creates the function that admits a user and resolves their node. It throws TokenRefused or StoreUnavailable. */
export function createAssigner(options: AssigningOptions): (request: AssignRequest) => Promise<AssignedUser> {
  const { reader, admit, onAdmitted, newUsers, count } = options;
  return async (request) => {
    const { service, proof: identity } = request;
    const { email } = identity;
    const [{ pattern, user }, isSignedOut] = await Promise.all([
      findUser(reader, { service, email }),
      readSignOut(options, identity),
    ]);
    const findOtherUser = (name: string) => reader.findUser({ service, email: name });
    await admit({ email, isRetired: await isAccountRetired({ email, user }, findOtherUser) });
    requireSignedIn({ user, isSignedOut }, identity);
    onAdmitted?.(identity);
    if (identity.passwordHistory !== undefined) return { ...requireCurrentStorage(user, identity), pattern };
    const result = decideUser(user, identity, { newUsers });
    if (result.decision === 'accept' && user !== undefined) return { ...user, pattern };
    // The local replica may be stale, so reject here only if newer data could not change the result.
    if (result.decision === 'refuse' && result.isFinal) throw userRejectionError(result.refusal);
    count('token.settled');
    try {
      return await assign(options, { ...request, isKnown: user !== undefined });
    } catch (error) {
      // A `raise` decision only updates the user's timestamps, which a later request can do. Serve the user even if
      // that write is unavailable.
      if (result.decision !== 'raise' || user === undefined || !(error instanceof StoreUnavailable)) throw error;
      return { ...user, ...result.user, pattern };
    }
  };
}

/**
 * Only a 401 from the token server makes Firefox discard its access token. If the storage service alone refused, a
 * Firefox that has signed in again would keep using its old session's token for hours.
 */
async function readSignOut(
  { reader, onSessionError }: AssigningOptions,
  { sessionId }: VerifiedIdentity,
): Promise<boolean> {
  if (sessionId === undefined) return false;
  return reader.isSignedOut(sessionId).catch((error: unknown) => {
    onSessionError?.(error);
    return false;
  });
}

/** A new password revokes sessions too, and clients expect its own error. */
function requireSignedIn(
  { user, isSignedOut }: { readonly user: Assignment | undefined; readonly isSignedOut: boolean },
  identity: VerifiedIdentity,
): void {
  if (!isSignedOut) return;
  const result = decideUser(user, identity, { newUsers: true });
  if (result.decision === 'refuse') throw userRejectionError(result.refusal);
  throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the session is signed out' });
}

async function findUser(reader: AssignmentReader, serviceUser: ServiceUser) {
  const { pattern, user } = await reader.findUser(serviceUser);
  if (pattern === undefined) throw unknownEndpoint(serviceUser.service);
  return { pattern, user };
}

/**
 * Admits a password history sign-in without a write, because only a device may create storage or announce a new key.
 *
 * The client chooses its client state. After a password reset, a stolen device could repeat the old one and so keep the
 * old uid, whose versions it can decrypt. The storage service erases those when it sees another `fxa_kid`, so the token
 * must carry the `keysChangedAt` that the issuer vouches for.
 */
function requireCurrentStorage(user: Assignment | undefined, identity: VerifiedIdentity): Assignment {
  if (user === undefined) throw new TokenRefused('NO_SYNC_DATA');
  const result = decideUser(user, identity, { newUsers: false });
  if (result.decision === 'refuse') throw userRejectionError(result.refusal);
  if (result.decision === 'assign' || user.keysChangedAt !== identity.keysChangedAt)
    throw new TokenRefused('NO_SYNC_DATA');
  return user;
}

async function assign(
  { writer, newUsers, count }: AssigningOptions,
  { service, proof: identity, isKnown }: AssignRequest & { readonly isKnown: boolean },
): Promise<AssignedUser> {
  const assigned = await writer.settleUser({
    service,
    email: identity.email,
    clientState: identity.clientState,
    newUsers,
    generation: String(identity.generation),
    keysChangedAt: String(identity.keysChangedAt),
  });
  switch (assigned.outcome) {
    case 'settled': {
      const { outcome: _settled, generation, keysChangedAt, ...assignment } = assigned;
      return { ...assignment, generation: BigInt(generation), keysChangedAt: BigInt(keysChangedAt) };
    }
    case 'refused':
      throw userRejectionError(assigned.refusal);
    case 'no-capacity':
      count('token.no_capacity');
      // A known user without a node fails the heartbeat, but a new user on a full server does not.
      throw new TokenRefused(isKnown ? 'UNAVAILABLE' : 'NO_CAPACITY', {
        cause: new Error(`no node of ${service} has capacity for another user: add or open one with picl-idp nodes`),
      });
    case 'unknown-service':
      throw unknownEndpoint(service);
  }
}

function unknownEndpoint(service: string): TokenRefused {
  const description = `The api_endpoint pattern for '${service}' is not known`;
  return new TokenRefused('NO_ENDPOINT', { changes: { description } });
}
