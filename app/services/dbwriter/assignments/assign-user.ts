/**
 * The dbwriter commands that token servers call to assign Sync users to storage nodes. Assignment uses optimistic
 * concurrency: read the user from all regions, write conditionally, and retry on conflict.
 */

import type { AssignmentWriter } from '../../../dbwriter-protocol/table.ts';
import { isAccountRetired } from '../../../domain/assignments/admission.ts';
import { decideUser, type UserClaims } from '../../../domain/assignments/decide-user.ts';
import type { Assignment, AssignmentStore, ServiceUser } from '../../../storage/assignment-ports.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import { forWholeAccount } from '../../../storage/revoke-credentials.ts';
import type { AccountLookup, AccountState } from './accounts.ts';
import { type CheckKeyChange, createKeyChangeLimit } from './key-changes.ts';

/** Conflicts occur when several of a user's devices sign in at the same time. */
const MAX_ATTEMPTS = 8;

type AssignOutcome = Awaited<ReturnType<AssignmentWriter['settleUser']>>;
type AssignInput = Parameters<AssignmentWriter['settleUser']>[0];

interface AssignmentOptions {
  /** @default - all users are treated as belonging to another issuer */
  readonly lookUpAccount?: AccountLookup;
  /** Called after a user's uid is replaced, before the new uid is returned. @default - no-op */
  readonly onReplaced?: () => Promise<void>;
  /** The lowest uid to assign. @default 1 */
  readonly minUid?: number;
  /** The clock of the limit on key changes, in ms. @default - a monotonic clock */
  readonly now?: () => number;
}

interface AssignmentDeps extends Required<Omit<AssignmentOptions, 'now'>> {
  readonly checkKeyChange: CheckKeyChange;
}

const ALWAYS_FOREIGN: AccountLookup = async () => ({ state: 'foreign' });
const REVOKED: AssignOutcome = { outcome: 'refused', refusal: 'old-generation' };

export function createAssignmentCommands(store: AssignmentStore, options: AssignmentOptions = {}): AssignmentWriter {
  const { lookUpAccount = ALWAYS_FOREIGN, onReplaced = async () => undefined, minUid = 1 } = options;
  const checkKeyChange = createKeyChangeLimit(options.now ?? (() => performance.now()));
  const deps = { lookUpAccount, onReplaced, minUid, checkKeyChange };
  const accountUsers = forWholeAccount(store);
  return {
    settleUser: (input) => retryOnConflict(() => assignOnce(store, input, deps)),
    applyAccountEvent: async (event) => {
      if (event.kind === 'delete') await accountUsers.retireUser(event.email);
      else await accountUsers.endOlderCredentials(event.email, { generation: event.generation });
      return { outcome: 'applied' };
    },
  };
}

/**
 * Retries a read-modify-write of a user until it succeeds without a conflict.
 * @param attempt resolves to undefined if the user changed after it was read
 * @throws StoreUnavailable if every attempt conflicts
 */
export async function retryOnConflict<Value>(attempt: () => Promise<Value | undefined>): Promise<Value> {
  for (let attempts = 0; attempts < MAX_ATTEMPTS; attempts += 1) {
    const result = await attempt();
    if (result !== undefined) return result;
  }
  throw new StoreUnavailable(`a user changed ${MAX_ATTEMPTS} times while a node was being assigned: try again`);
}

/** Makes one attempt to accept, update or assign the user. Returns undefined on a write conflict. */
async function assignOnce(
  store: AssignmentStore,
  input: AssignInput,
  options: AssignmentDeps,
): Promise<AssignOutcome | undefined> {
  const { service, email, clientState, newUsers } = input;
  const user = { service, email };
  const { pattern, user: storedUser } = await store.confirmedUser(user, { clientAddress: email });
  if (pattern === undefined) return { outcome: 'unknown-service' };
  const claims = { generation: BigInt(input.generation), keysChangedAt: BigInt(input.keysChangedAt), clientState };
  const result = decideUser(storedUser, claims, { newUsers });
  if (result.decision === 'refuse') return { outcome: 'refused', refusal: result.refusal };
  // Check the account before writing. Otherwise a revoked credential could take up space on a node, or change the
  // stored hash of the user's encryption key (`clientState`).
  if (isRevoked(await options.lookUpAccount(email), claims)) return REVOKED;
  if (storedUser !== undefined) options.checkKeyChange(email, storedUser, claims);
  if (result.decision === 'assign')
    return assignUid(store, { user, pattern, seen: storedUser, claims: result.user }, options);
  // Unreachable: a user without a record is always assigned or rejected above.
  if (storedUser === undefined) return undefined;
  if (result.decision === 'accept') return successOutcome(pattern, storedUser);
  // The remaining decision is `raise`: store the newer timestamps in the user's existing record.
  const updateOutcome = await store.raiseUser(user, { seen: storedUser, claims: result.user });
  return updateOutcome === 'raised' ? successOutcome(pattern, { ...storedUser, ...result.user }) : undefined;
}

/**
 * Whether an account deletion or password change has revoked the credential. Every password change increases the
 * account's generation. A credential with generation 0 has an unknown age, so only a deletion revokes it.
 */
function isRevoked(account: AccountState, { generation }: UserClaims): boolean {
  if (account.state !== 'live') return account.state === 'deleted';
  return generation > 0n && generation < BigInt(account.generation);
}

interface UidAssignment {
  readonly user: ServiceUser;
  readonly pattern: string;
  /** The user's record as it was read. The write succeeds only if the record is unchanged. */
  readonly seen: Assignment | undefined;
  readonly claims: UserClaims;
}

/** Gives the user a new uid on a storage node. Returns undefined on a write conflict. */
async function assignUid(
  store: AssignmentStore,
  { user, pattern, seen: storedUser, claims }: UidAssignment,
  { lookUpAccount, onReplaced, minUid }: AssignmentDeps,
): Promise<AssignOutcome | undefined> {
  const assigned = await store.assignUser(user, { seen: storedUser, claims, minUid });
  if (assigned.outcome !== 'assigned') return assigned.outcome === 'no-capacity' ? assigned : undefined;
  if (storedUser !== undefined) {
    await onReplaced();
    return successOutcome(pattern, assigned.user);
  }
  // This is a new user, so check the account again. If the account was deleted or retired, or its password changed,
  // just before the insert, that change found no user record and had no effect.
  const [account, isRetired] = await Promise.all([
    lookUpAccount(user.email),
    // The record that was just inserted says nothing about the account yet.
    isAccountRetired({ email: user.email, user: undefined }, (email) =>
      store.confirmedUser({ service: user.service, email }, { clientAddress: user.email }),
    ),
  ]);
  if (!isRetired && !isRevoked(account, claims)) return successOutcome(pattern, assigned.user);
  if (!isRetired && account.state === 'live')
    await store.endOlderCredentials(user.email, { generation: account.generation });
  else await store.retireUser(user.email);
  return REVOKED;
}

function successOutcome(
  pattern: string,
  { uid, node, ...claims }: Pick<Assignment, 'uid' | 'node'> & UserClaims,
): AssignOutcome {
  return {
    outcome: 'settled',
    pattern,
    uid,
    node,
    generation: String(claims.generation),
    keysChangedAt: String(claims.keysChangedAt),
    clientState: claims.clientState,
  };
}
