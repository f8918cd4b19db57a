/** Decides whether a stored token is still valid. All services and stores share these rules. */

import { compareGeneration } from '../domain/accounts/generation.ts';
import { isSessionIdle, isTokenExpired } from '../domain/accounts/lifetimes.ts';
import { isExpiredShortLivedSession, sessionPeriod } from '../domain/accounts/short-lived-session.ts';
import { SYNC_SCOPES } from '../domain/oauth/scopes.ts';
import type { ExpiryCheck } from '../platform/time/validity-period.ts';
import type { AccountReader, Requester } from './ports.ts';
import type { AccountRecord, OneTimeTokenRecord, SessionRecord, TokenWithAccount } from './records.ts';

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
  if (stored.token.kind === 'pendingSession' && isExpiredShortLivedSession(stored.token, now)) return undefined;
  return liveToken(stored);
}

function liveToken<Token extends { generation: number; deadAt: number | null }>(
  stored: TokenWithAccount<Token>,
): LiveToken<Token> | undefined {
  const { token, account } = stored;
  if (token.deadAt !== null || account === undefined) return undefined;
  return compareGeneration(token, account) === 'same' ? { token, account } : undefined;
}

/** A session, or a pending session, which waits for the second factor. */
export type SignInRecord = SessionRecord | OneTimeTokenRecord;

export function isPending(token: SignInRecord): token is OneTimeTokenRecord {
  return 'kind' in token;
}

/** Returns undefined for a short-lived session that has expired, even if the clock has been set back since. */
export function unlessExpired<Lookup extends { readonly token: SignInRecord }>(
  lookup: Lookup | undefined,
  expiryCheck: ExpiryCheck | undefined,
): Lookup | undefined {
  if (lookup === undefined) return undefined;
  const period = sessionPeriod(lookup.token);
  return period !== undefined && expiryCheck?.(lookup.token.storedId, period) === true ? undefined : lookup;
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
  const findPending = async (unconfirmed: boolean) =>
    liveOneTimeToken(
      unlessExpired(
        await reader.oneTimeTokenWithAccount('pendingSession', storedId, requester, { unconfirmed }),
        expiryCheck,
      ),
      options,
    );
  const pending = expectsPending ? await findPending(true) : undefined;
  if (pending !== undefined) return pending;
  const session = await reader.sessionWithAccount(storedId, requester);
  return session === undefined
    ? findPending(!expectsPending)
    : liveSession(unlessExpired(session, expiryCheck), options);
}
