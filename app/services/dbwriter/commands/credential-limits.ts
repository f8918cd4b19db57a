/**
 * Caps the number of credentials (sessions and refresh tokens) per account, so that the user can always list all of
 * them. At a cap, an old credential is evicted. A new credential is never rejected.
 *
 * A password sign-in creates a session, and that session can issue further credentials through OAuth grants. There are
 * two caps: one on the credentials that descend from a single sign-in, and one on the whole account.
 */

import { holderChain, holderOf } from '../../../domain/oauth/holders.ts';
import { CREDENTIALS_MAX } from '../../../storage/account-limits.ts';
import { liveCredential } from '../../../storage/live-tokens.ts';
import type { AccountRecord, SessionRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';
import { revoke } from './sign-out.ts';

/**
 * The maximum number of credentials that can descend from one password sign-in. It prevents a stolen session from
 * filling the account's quota.
 */
const MAX_CREDENTIALS_PER_SIGN_IN = 100;
/** The maximum number of expired credentials that one request cleans up. */
const EXPIRED_PER_REQUEST_MAX = 16;

/** Evicts credentials before a password sign-in. A failure is only logged, because it must not lock the user out. */
export async function makeRoomForSignIn(context: CommandContext, account: AccountRecord): Promise<void> {
  try {
    if ((await context.store.countSessions(account)) < CREDENTIALS_MAX) return;
    const live = await liveCredentials(context, account);
    // Evict at most two credentials per sign-in. An account that is over the limit then shrinks gradually, instead of
    // losing many sessions at once.
    await evict(
      context,
      account,
      accountEvictionOrder(live).slice(0, Math.min(2, Math.max(0, live.length + 1 - CREDENTIALS_MAX))),
    );
  } catch (error) {
    context.log.warn({ err: error, uid: account.uid }, "a sign-in could not check the account's number of sessions");
  }
}

interface Grant {
  /** The session that issues the credentials. */
  readonly issuer: SessionRecord;
  readonly clientId: string;
  readonly count: number;
}

/**
 * Evicts credentials before a session issues `count` new credentials. Descendants of the same sign-in are evicted
 * first. Other credentials are evicted only if the account is at its limit.
 */
export async function makeRoomForGrant(
  context: CommandContext,
  account: AccountRecord,
  { issuer, clientId, count }: Grant,
): Promise<void> {
  if ((await context.store.countSessions(account)) + count <= MAX_CREDENTIALS_PER_SIGN_IN) return;
  const live = await liveCredentials(context, account);
  const [signInId] = holderChain(issuer);
  const isIssuer = ({ storedId }: SessionRecord) => storedId === issuer.storedId;
  const isFromSameSignIn = (credential: SessionRecord) => holderChain(credential)[0] === signInId;
  const signInCredentials = live.filter(
    (credential) => credential.lineage !== undefined && isFromSameSignIn(credential),
  );
  const sameSignInVictims = signInEvictionOrder(
    signInCredentials.filter((credential) => !isIssuer(credential)),
    clientId,
  ).slice(0, Math.max(0, signInCredentials.length + count - MAX_CREDENTIALS_PER_SIGN_IN));
  // If the account would still exceed its cap, evict from other sign-ins too, up to `count` evictions in total.
  const excess = Math.min(count, live.length + count - CREDENTIALS_MAX) - sameSignInVictims.length;
  const otherVictims = accountEvictionOrder(live)
    .filter((credential) => !isFromSameSignIn(credential))
    .slice(0, Math.max(0, excess));
  await evict(context, account, [...sameSignInVictims, ...otherVictims]);
}

/**
 * Returns the account's valid credentials. Also revokes a batch of expired credentials, because they count toward the
 * limit.
 */
async function liveCredentials(context: CommandContext, account: AccountRecord): Promise<readonly SessionRecord[]> {
  const options = { now: context.now(), maxIdleMs: context.sessionIdleMs };
  const credentials = await context.store.sessionsOf(account);
  const isLive = (token: SessionRecord) => liveCredential({ token, account }, options) !== undefined;
  // Spare credentials with a newer generation. They come from a password change that happened after this request read
  // the account.
  const expired = credentials.filter(
    (credential) => !isLive(credential) && credential.generation <= account.generation,
  );
  await revoke(context, expired.slice(0, EXPIRED_PER_REQUEST_MAX));
  return credentials.filter(isLive);
}

const byLastUse = (a: SessionRecord, b: SessionRecord) => a.lastAccessAt - b.lastAccessAt;

/**
 * Returns the account's eviction candidates, least recently used first. A credential with a registered device is
 * excluded. The other credentials of a client that has a device come last.
 */
function accountEvictionOrder(live: readonly SessionRecord[]): readonly SessionRecord[] {
  const holdersWithDevice = new Set(live.filter(({ deviceId }) => deviceId !== null).map(holderOf));
  const rank = (credential: SessionRecord) => Number(holdersWithDevice.has(holderOf(credential)));
  return live.filter(({ deviceId }) => deviceId === null).sort((a, b) => rank(a) - rank(b) || byLastUse(a, b));
}

/**
 * Returns one sign-in's credentials in eviction order: the requesting client's earlier tokens, then other credentials
 * without a device, then credentials with a device (newest first).
 */
function signInEvictionOrder(signInCredentials: readonly SessionRecord[], clientId: string): readonly SessionRecord[] {
  const rank = (credential: SessionRecord) => Number(credential.clientId !== clientId);
  return [
    ...signInCredentials
      .filter(({ deviceId }) => deviceId === null)
      .sort((a, b) => rank(a) - rank(b) || byLastUse(a, b)),
    ...signInCredentials.filter(({ deviceId }) => deviceId !== null).sort((a, b) => b.createdAt - a.createdAt),
  ];
}

async function evict(
  context: CommandContext,
  { uid }: AccountRecord,
  victims: readonly SessionRecord[],
): Promise<void> {
  if (victims.length === 0) return;
  await revoke(context, victims);
  context.log.info({ uid, rows: victims.length }, 'revoked old credentials to make room for new ones');
}
