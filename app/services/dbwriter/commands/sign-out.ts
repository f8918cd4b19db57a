/**
 * Signs out clients by revoking their credentials (sessions and refresh tokens) and all credentials issued from those.
 * A "holder" is the client that owns a credential.
 *
 * A sign-out can race with an OAuth grant. The grant stores its new credential and then re-reads the issuing session.
 * The sign-out revokes the session and then lists the account's credentials again. At least one of the two operations
 * therefore sees the other's write.
 */

import { type Security, skippedSecondFactor } from '../../../domain/accounts/security.ts';
import { groupAttachedClients, holderChain, holderOf } from '../../../domain/oauth/holders.ts';
import { forEachConcurrent } from '../../../platform/concurrency/for-each-concurrent.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountKey } from '../../../storage/ports.ts';
import type { SessionRecord } from '../../../storage/records.ts';
import { parentTokenId } from '../../../storage/token-codec.ts';
import { auditSecurityChange } from '../command-audit.ts';
import type { CommandContext } from './context.ts';

const REVOKE_CONCURRENCY = 8;
/**
 * The maximum number of list-and-revoke passes. Two are usually enough. More are needed if a client keeps issuing
 * credentials, or if the account has more credentials than one query returns.
 */
const PASSES_MAX = 20;

type RevokeDeps = Pick<CommandContext, 'store' | 'now'>;

/**
 * Signs out the holder of `target` and all of that holder's descendants. A caller that is one of the descendants stays
 * signed in.
 * The descendants are signed out even if `target` is already revoked. Otherwise an attacker could issue tokens from a
 * stolen session, and protect them by revoking that session first.
 */
export async function signOut(
  context: RevokeDeps,
  caller: LiveToken<SessionRecord>,
  target: SessionRecord,
): Promise<void> {
  await revoke(context, [target]);
  await revokeUntilNoneMatch(context, caller.account, (credentials) =>
    selectHolderAndDescendants(target, credentials, caller.token),
  );
}

/**
 * Runs one pass of {@link signOut} without revoking `target`. The target can still issue credentials, so a full
 * sign-out must follow.
 */
export async function revokeRelated(
  context: RevokeDeps,
  caller: LiveToken<SessionRecord>,
  target: SessionRecord,
): Promise<void> {
  const others = (await context.store.sessionsOf(caller.account)).filter(
    ({ storedId }) => storedId !== target.storedId,
  );
  await revoke(context, selectHolderAndDescendants(target, others, caller.token));
}

function selectHolderAndDescendants(
  target: SessionRecord,
  credentials: readonly SessionRecord[],
  caller: SessionRecord,
): readonly SessionRecord[] {
  const targetHolder = holderOf(target);
  const isSpared = (credential: SessionRecord) =>
    holderOf(credential) === holderOf(caller) && holderOf(credential) !== targetHolder;
  return credentials.filter((credential) => holderChain(credential).includes(targetHolder) && !isSpared(credential));
}

/**
 * Like {@link signOut}, except when `target` is another credential of the calling client. In that case only `target` is
 * revoked.
 */
export function signOutTarget(
  context: RevokeDeps,
  caller: LiveToken<SessionRecord>,
  target: SessionRecord,
): Promise<void> {
  const isCallersOtherCredential =
    target.storedId !== caller.token.storedId && holderOf(target) === holderOf(caller.token);
  return isCallersOtherCredential ? revoke(context, [target]) : signOut(context, caller, target);
}

/** Signs out every attached client except the caller. */
export async function signOutOthers(
  context: RevokeDeps,
  { token: caller, account }: LiveToken<SessionRecord>,
): Promise<void> {
  const isCaller = ({ storedId }: SessionRecord) => storedId === caller.storedId;
  const selectOtherClients = (credentials: readonly SessionRecord[]) => {
    // A concurrent change of address moves all sessions to a newer generation (password version), the caller's too.
    const callerGeneration = (credentials.find(isCaller) ?? caller).generation;
    const others = groupAttachedClients([caller, ...credentials.filter((credential) => !isCaller(credential))])
      .filter((entry) => !entry.some(isCaller))
      .flat();
    // Any newer credentials come from a concurrent password change, which has already revoked the caller.
    return others.filter(({ generation }) => generation <= callerGeneration);
  };
  await revokeUntilNoneMatch(context, account, selectOtherClients);
  // On Cassandra, sessions from older releases are missing from the per-account session list. They can be found only
  // through their devices.
  const devices = await context.store.devicesOf(account);
  await revoke(context, selectOtherClients(devices.map(({ session }) => session)));
}

/**
 * Revokes the credentials that were issued for an authorization code, and their descendants.
 * @see RFC 6749, 4.1.2
 */
export function revokeIssuedForCode(
  context: RevokeDeps,
  account: Pick<AccountKey, 'uid'>,
  codeStoredId: string,
): Promise<void> {
  return revokeUntilNoneMatch(context, account, (credentials) =>
    credentials.filter(
      (credential) => parentTokenId(credential) === codeStoredId || holderChain(credential).includes(codeStoredId),
    ),
  );
}

/**
 * If a change removes the second factor, revokes the credentials of sign-ins that skipped it. The store rejects them
 * only while that second factor exists.
 */
export async function revokeBeforeFactorRemoval(
  context: RevokeDeps,
  account: AccountKey,
  { from, to }: Record<'from' | 'to', Security>,
): Promise<void> {
  if (from.secondFactor === undefined || to.secondFactor !== undefined) return;
  const { enabledAt } = from.secondFactor;
  await revokeUntilNoneMatch(context, account, (credentials) =>
    credentials.filter(({ passwordOnlyAt }) => skippedSecondFactor(passwordOnlyAt, enabledAt)),
  );
}

interface Revocable {
  readonly storedId: SessionRecord['storedId'];
  /** @default - the credential is live */
  readonly deadAt?: number | null;
}

/** Revokes exactly these credentials, with their devices. */
export function revoke({ store, now }: RevokeDeps, credentials: readonly Revocable[]): Promise<void> {
  if (credentials.some(({ deadAt = null }) => deadAt === null)) auditSecurityChange();
  return forEachConcurrent(credentials, { atOnce: REVOKE_CONCURRENCY }, ({ storedId }) =>
    store.killSession(storedId, { deadAt: now() }),
  );
}

/** Lists the account's credentials and revokes those that `select` returns. Repeats until `select` returns nothing. */
async function revokeUntilNoneMatch(
  context: RevokeDeps,
  account: Pick<AccountKey, 'uid'>,
  select: (credentials: readonly SessionRecord[]) => readonly SessionRecord[],
): Promise<void> {
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    const selected = select(await context.store.sessionsOf(account));
    if (selected.length === 0) return;
    await revoke(context, selected);
  }
  throw new StoreUnavailable(`credentials remain after ${PASSES_MAX} passes of a sign-out: try again`, {
    outcomeUnknown: true,
  });
}
