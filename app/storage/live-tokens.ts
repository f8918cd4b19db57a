/** Decides whether a stored token is still valid. All services and stores share these rules. */

import { compareGeneration } from '../domain/accounts/generation.ts';
import { isSessionIdle, isTokenExpired } from '../domain/accounts/lifetimes.ts';
import { shortLivedPeriod } from '../domain/accounts/short-lived-session.ts';
import { SYNC_SCOPES } from '../domain/oauth/scopes.ts';
import { type ExpiryCheck, isWithinPeriod, type ValidityPeriod } from '../platform/time/validity-period.ts';
import type { AccountReader, Requester } from './ports.ts';
import type {
  AccountRecord,
  OneTimeTokenKind,
  OneTimeTokenRecord,
  SessionRecord,
  TokenWithAccount,
} from './records.ts';
import { decodeToken, type OneTimeToken, shortLivedReason } from './token-codec.ts';

export interface LiveToken<Token> {
  readonly token: Token;
  readonly account: AccountRecord;
}

/**
 * Returns the session and its account. Returns undefined if the session is revoked, expired or idle for too long, or
 * if the account is deleted or has a newer generation (its password has changed).
 */
export function liveSession(
  stored: TokenWithAccount<SessionRecord> | undefined,
  options: { now: number; maxIdleMs: number },
): LiveToken<SessionRecord> | undefined {
  return stored?.token.clientId === null ? liveCredential(stored, options) : undefined;
}

/** Like {@link liveSession}, but accepts only refresh tokens. */
export function liveRefreshToken(
  stored: TokenWithAccount<SessionRecord> | undefined,
  options: { now: number; maxIdleMs: number },
): LiveToken<RefreshTokenRecord> | undefined {
  const live = liveCredential(stored, options);
  return live !== undefined && isRefreshToken(live.token) ? { ...live, token: live.token } : undefined;
}

/** Accepts only refresh tokens with a Sync scope, which lets their client act as a device of the account. */
export function liveDeviceToken(
  stored: TokenWithAccount<SessionRecord> | undefined,
  options: { now: number; maxIdleMs: number },
): LiveToken<RefreshTokenRecord> | undefined {
  const live = liveRefreshToken(stored, options);
  return live?.token.scope.split(' ').some((scope) => SYNC_SCOPES.includes(scope)) === true ? live : undefined;
}

/** Accepts both sessions and refresh tokens. */
export function liveCredential(
  stored: TokenWithAccount<SessionRecord> | undefined,
  options: { now: number; maxIdleMs: number },
): LiveToken<SessionRecord> | undefined {
  if (stored === undefined || isSessionIdle(stored.token, options)) return undefined;
  return isExpiredShortLivedSession(stored.token, options.now) ? undefined : liveToken(stored);
}

type RefreshTokenRecord = SessionRecord & { readonly clientId: string; readonly scope: string };

function isRefreshToken(token: SessionRecord): token is RefreshTokenRecord {
  return token.clientId !== null && token.scope !== null;
}

/**
 * Returns the token and its account. Returns undefined if the token is used, replaced or expired, or if the account is
 * deleted or has a newer generation.
 */
export function liveOneTimeToken(
  stored: TokenWithAccount<OneTimeTokenRecord> | undefined,
  { now }: { now: number },
): LiveToken<OneTimeTokenRecord> | undefined {
  if (stored === undefined || isTokenExpired(stored.token.kind, stored.token, now)) return undefined;
  const { kind } = stored.token;
  if (kind === 'pendingSession' && isExpiredShortLivedSession(decodeToken(kind, stored.token), now)) return undefined;
  return liveToken(stored);
}

/** Like {@link liveOneTimeToken}, but also decodes the token. */
export function liveDecodedToken<Kind extends OneTimeTokenKind>(
  kind: Kind,
  stored: TokenWithAccount<OneTimeTokenRecord> | undefined,
  options: { now: number },
): LiveToken<OneTimeToken<Kind>> | undefined {
  const live = liveOneTimeToken(stored, options);
  return live && { token: decodeToken(kind, live.token), account: live.account };
}

function liveToken<Token extends { generation: number; deadAt: number | null }>(
  stored: TokenWithAccount<Token>,
): LiveToken<Token> | undefined {
  const { token, account } = stored;
  if (token.deadAt !== null || account === undefined) return undefined;
  return compareGeneration(token, account) === 'same' ? { token, account } : undefined;
}

/** A session, or a pending session, which waits for the second factor. */
export type SignInRecord = SessionRecord | OneTimeToken<'pendingSession'>;

export function isPending(token: SignInRecord): token is OneTimeToken<'pendingSession'> {
  return 'kind' in token;
}

/** @returns undefined for an ordinary session */
export function sessionPeriod(token: SignInRecord): ValidityPeriod | undefined {
  const reason = shortLivedReason(token);
  return reason && shortLivedPeriod(reason, token.createdAt);
}

export function isExpiredShortLivedSession(token: SignInRecord, now: number): boolean {
  const period = sessionPeriod(token);
  return period !== undefined && !isWithinPeriod(period, now);
}

/** Returns undefined for a short-lived session that has expired, even if the clock has been set back since. */
export function unlessExpired<Lookup extends { readonly token: SignInRecord }>(
  lookup: Lookup | undefined,
  expiryCheck: ExpiryCheck | undefined,
): Lookup | undefined {
  return lookup === undefined || isPastDeadline(lookup.token, expiryCheck) ? undefined : lookup;
}

function isPastDeadline(token: SignInRecord, expiryCheck: ExpiryCheck | undefined): boolean {
  const period = sessionPeriod(token);
  return period !== undefined && expiryCheck?.(token.storedId, period) === true;
}

interface FindSignInOptions {
  readonly requester: Requester;
  readonly expectsPending: boolean;
  readonly now: number;
  readonly maxIdleMs: number;
  /** @default - a short-lived session expires only by `now` */
  readonly expiryCheck?: ExpiryCheck;
}

/**
 * Finds a valid session or pending session. A session takes one lookup, and an unknown token one cross-region read.
 * @param options with `expectsPending`, a pending session is found without a cross-region read if this region has it,
 * and with one if it does not.
 */
export async function findSignIn(
  reader: Pick<AccountReader, 'sessionWithAccount' | 'oneTimeTokenWithAccount'>,
  storedId: string,
  options: FindSignInOptions,
): Promise<LiveToken<SignInRecord> | undefined> {
  const { requester, expectsPending, expiryCheck } = options;
  const findPending = async (unconfirmed: boolean) => {
    const kind = 'pendingSession';
    const stored = await reader.oneTimeTokenWithAccount(kind, storedId, requester, { unconfirmed });
    // This check comes first, because it must see an expired token to remember it.
    if (stored === undefined || isPastDeadline(decodeToken(kind, stored.token), expiryCheck)) return undefined;
    return liveDecodedToken(kind, stored, options);
  };
  const pending = expectsPending ? await findPending(true) : undefined;
  if (pending !== undefined) return pending;
  const session = await reader.sessionWithAccount(storedId, requester);
  return session === undefined
    ? findPending(!expectsPending)
    : liveSession(unlessExpired(session, expiryCheck), options);
}
