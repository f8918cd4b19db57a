/** Updates an account's security record by compare-and-set, and enforces the second factor for other commands. */

import type { SecurityRejection } from '../../../dbwriter-protocol/security-commands.ts';
import type { CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { RECENT_SIGN_IN_MS } from '../../../domain/accounts/recent-sign-in.ts';
import {
  needsCode,
  openSecurity,
  type Security,
  sealSecurity,
  skippedSecondFactor,
} from '../../../domain/accounts/security.ts';
import type { NoticeKind } from '../../../mail/mail.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountKey, Requester } from '../../../storage/ports.ts';
import type { AccountRecord, SealedAccountRecord, SessionRecord } from '../../../storage/records.ts';
import { parentTokenId } from '../../../storage/token-codec.ts';
import { auditSecurityChange } from '../command-audit.ts';
import { authenticatePassword } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { type AuthenticatedCommand, authenticateSession, type SignedRequest } from './proofs.ts';
import { withNotices } from './queue-mail.ts';
import { revokeBeforeFactorRemoval } from './sign-out.ts';

/** Enough to outlast a burst of wrong codes, which stop being written once they are blocked. */
const ATTEMPTS_MAX = 12;

export interface SecurityUpdate<Result> {
  readonly result: Result;
  /** The fields to replace. @default nothing is written */
  readonly change?: Security;
  /** The email to send after the write. */
  readonly notice?: NoticeKind | undefined;
  /** Refuses the change while a serving region is unreachable. @default false */
  readonly needsAllRegions?: boolean;
}

/**
 * Reads the record with global consistency and applies `update`, which is called again after a conflict. A result is
 * returned only once its change is stored, so concurrent requests can neither share a code nor guess uncounted.
 */
export async function updateSecurity<const Result>(
  context: CommandContext,
  { account: key, request }: { readonly account: AccountKey; readonly request: Requester },
  update: (security: Security, account: AccountRecord) => SecurityUpdate<Result>,
): Promise<Result | 'unknown-account' | 'not-enabled'> {
  const { store, keyring, now } = context;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const account = await store.confirmedAccount(key, request);
    if (account === undefined) return 'unknown-account';
    const security = openSecurity(account, keyring);
    const { result, change, notice, needsAllRegions } = update(security, account);
    if (change === undefined) return result;
    const { uid, sealedSecurity: seen } = account;
    if (seen === undefined && !(await store.isSecurityEnabled())) return 'not-enabled';
    if (needsAllRegions) await requireAllRegions(context, account);
    const updated = { ...security, ...change };
    auditSecurityChange();
    await revokeBeforeFactorRemoval(context, account, { from: security, to: updated });
    const sealed = sealSecurity(account, updated, context);
    const events = [securityEvent({ uid, at: now() }, updated, sealed)];
    const write = { seen, sealedSecurity: sealed, secondFactorAt: updated.secondFactor?.enabledAt, events };
    const notices = { account, kinds: notice === undefined ? [] : [notice], sendOn: 'set' } as const;
    if ((await withNotices(context, notices, store.setSecurity(account, write))) === 'set') return result;
  }
  throw new StoreUnavailable(`the security record was modified concurrently ${ATTEMPTS_MAX} times: try again`);
}

/** Repeats a read and its conditional write while the password or the security record changes concurrently. */
export async function retryOnConflict<Result>(attempt: () => Promise<Result | 'conflict'>): Promise<Result> {
  for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts += 1) {
    const result = await attempt();
    if (result !== 'conflict') return result;
  }
  throw new StoreUnavailable(`the account was changed concurrently ${ATTEMPTS_MAX} times: try again`);
}

/** The event from which a restore reapplies a record. */
export function securityEvent(change: { uid: string; at: number }, { minGeneration }: Security, sealed: string) {
  return {
    kind: 'security',
    ...change,
    details: { sealed, ...(minGeneration !== undefined && { minGeneration }) },
  } as const;
}

/** @throws StoreUnavailable unless every serving region that is not fenced has the account's current row. */
export async function requireAllRegions({ store }: CommandContext, account: AccountKey): Promise<void> {
  const regions = await store.replicateAccount(account.normalizedEmail);
  if (regions.length > 0)
    throw new StoreUnavailable(
      `a new second factor needs every region, but got no confirmation from ${regions.join(', ')}`,
    );
}

/** Like {@link updateSecurity}, for a client whose token was valid for `caller.account`. */
export async function updateOwnSecurity<Result extends object>(
  context: CommandContext,
  caller: { readonly account: AccountRecord; readonly request: Requester },
  update: (security: Security) => SecurityUpdate<Result | SecurityRejection>,
): Promise<Result | SecurityRejection> {
  const result = await updateSecurity<Result | SecurityRejection>(context, caller, (security, { generation }) => {
    if (generation !== caller.account.generation) return { result: { outcome: 'invalid-token' } };
    return security.suspendedAt === undefined ? update(security) : { result: { outcome: 'suspended' } };
  });
  if (typeof result !== 'string') return result;
  return { outcome: result === 'unknown-account' ? 'invalid-token' : result };
}

/** Whether the session recently gave the password. One from an OAuth grant only inherits the time of the sign-in. */
export function isRecentSignIn({ createdAt, lineage }: SessionRecord, now: number): boolean {
  return lineage === undefined && now - createdAt <= RECENT_SIGN_IN_MS;
}

/** Changes a security setting. The session must have given the password recently, and the second factor if there is one. */
export function changeSetting<Name extends AuthenticatedCommand>(
  context: CommandContext,
  signed: SignedRequest & { readonly command: Name },
  update: (security: Security, auth: LiveToken<SessionRecord>) => SecurityUpdate<CommandOutcome<NoInfer<Name>>>,
): Promise<CommandOutcome<Name> | SecurityRejection> {
  return withRecentSignIn<CommandOutcome<Name>>(context, signed, update);
}

/** Makes the checks of {@link changeSetting}, for a command that has more to read before it writes. */
export function authorizeSettingChange(
  context: CommandContext,
  signed: SignedRequest & { readonly command: AuthenticatedCommand },
) {
  return withRecentSignIn(context, signed, (security, { account }) => ({
    result: { outcome: 'authorized', account, security } as const,
  }));
}

async function withRecentSignIn<Result extends object>(
  context: CommandContext,
  { command, ...signed }: SignedRequest & { readonly command: AuthenticatedCommand },
  update: (security: Security, auth: LiveToken<SessionRecord>) => SecurityUpdate<Result>,
): Promise<Result | SecurityRejection> {
  const auth = await authenticateSession(context, command, signed);
  if (auth === undefined) return { outcome: 'invalid-token' };
  const { account, token } = auth;
  if (!account.verified) return { outcome: 'unverified-account' };
  if (!isRecentSignIn(token, context.now())) return { outcome: 'stale-sign-in' };
  return updateOwnSecurity<Result>(context, { account, request: signed.request }, (security) =>
    needsCode(security, token.storedId, parentTokenId(token))
      ? { result: { outcome: 'code-required' } }
      : update(security, auth),
  );
}

/**
 * Verifies the password. If the account has a second factor, the request must also be signed by one of its sessions.
 * Another account's session is always refused, because the address may have belonged to that account before.
 */
export async function authorizePasswordAction(
  context: CommandContext,
  command: 'destroyAccount' | 'deleteSyncData' | 'startPasswordChange',
  { proof, ...attempt }: CommandInput<typeof command>,
): Promise<Awaited<ReturnType<typeof authenticatePassword>> | { readonly outcome: 'code-required' }> {
  const auth = await authenticatePassword(context, attempt);
  if (auth.outcome !== 'correct-password') return auth;
  const { request } = attempt;
  // A deletion cannot be undone, so it must not rely on a stale row. A password change is checked again at its finish.
  const account =
    command === 'destroyAccount' ? await context.store.confirmedAccount(auth.account, request) : auth.account;
  if (account === undefined) return { outcome: 'unknown-account' };
  const session = proof && (await authenticateSession(context, command, { proof, request }))?.token;
  const rejection = findSecurityRejection(context, account, session);
  if (rejection !== undefined) return rejection;
  return session === undefined || session.uid === account.uid ? auth : { outcome: 'unknown-account' };
}

/** Rejects a client that knows the password if the account is locked, or has a second factor and the client no session. */
export function findSecurityRejection(
  { keyring }: CommandContext,
  account: SealedAccountRecord,
  session: SessionRecord | undefined,
): { readonly outcome: 'suspended' } | { readonly outcome: 'code-required' } | undefined {
  const { suspendedAt, secondFactor } = openSecurity(account, keyring);
  if (suspendedAt !== undefined) return { outcome: 'suspended' };
  if (secondFactor === undefined) return undefined;
  const isSignedIn =
    session?.uid === account.uid &&
    session.generation === account.generation &&
    !skippedSecondFactor(session.passwordOnlyAt, secondFactor.enabledAt);
  return isSignedIn ? undefined : { outcome: 'code-required' };
}
