/**
 * Revokes credentials together with those that they issued.
 *
 * A sign-out can race with a grant. The grant stores its credential and then reads its session again; the sign-out revokes and then lists the
 * account's credentials again. So at least one of the two sees the other's write.
 */

import { attachedEntries, holderOf, holdersOf } from '../../../domain/oauth/holders.ts';
import { forEachConcurrent } from '../../../platform/for-each-concurrent.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountKey } from '../../../storage/ports.ts';
import type { SessionRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';

const REVOCATIONS_AT_ONCE = 8;
/** Two passes are usual. More are needed while a client keeps issuing credentials, or for an account that has more than one list holds. */
const PASSES_MAX = 20;

type Revoker = Pick<CommandContext, 'store' | 'now'>;

/**
 * Signs out the holder of a credential, and every holder that descends from it, except the caller's. The target may be revoked already: an
 * attacker can discard a session after the owner has seen it in the list.
 */
export async function signOut(
  context: Revoker,
  caller: LiveToken<SessionRecord>,
  target: SessionRecord,
): Promise<void> {
  await revoke(context, [target]);
  await revokeListed(context, caller.account, (all) => relatedTo(target, all, caller.token));
}

/** One pass of {@link signOut} that leaves the target itself. The target can still issue credentials, so a full sign-out must follow. */
export async function revokeRelated(
  context: Revoker,
  caller: LiveToken<SessionRecord>,
  target: SessionRecord,
): Promise<void> {
  const others = (await context.store.sessionsOf(caller.account)).filter(
    ({ storedId }) => storedId !== target.storedId,
  );
  await revoke(context, relatedTo(target, others, caller.token));
}

function relatedTo(
  target: SessionRecord,
  all: readonly SessionRecord[],
  caller: SessionRecord,
): readonly SessionRecord[] {
  const holder = holderOf(target);
  const isSpared = (one: SessionRecord) => holderOf(one) === holderOf(caller) && holderOf(one) !== holder;
  return all.filter((one) => holdersOf(one).includes(holder) && !isSpared(one));
}

/** As {@link signOut}, but a client that names another of its own credentials discards only that one. */
export function signOutNamed(context: Revoker, caller: LiveToken<SessionRecord>, target: SessionRecord): Promise<void> {
  const isOwnOther = target.storedId !== caller.token.storedId && holderOf(target) === holderOf(caller.token);
  return isOwnOther ? revoke(context, [target]) : signOut(context, caller, target);
}

/** Revokes everything but the caller's own entry in the list of attached clients. */
export async function signOutOthers(
  context: Revoker,
  { token: caller, account }: LiveToken<SessionRecord>,
): Promise<void> {
  const isCaller = ({ storedId }: SessionRecord) => storedId === caller.storedId;
  const others = (all: readonly SessionRecord[]) =>
    attachedEntries([caller, ...all.filter((one) => !isCaller(one))])
      .filter((entry) => !entry.some(isCaller))
      .flat()
      // A password change that ran meanwhile has revoked the caller, and must keep its new session.
      .filter(({ generation }) => generation <= caller.generation);
  await revokeListed(context, account, others);
  // On Cassandra, a session from before the list of sessions existed is found only by its device.
  const devices = await context.store.devicesOf(account);
  await revoke(context, others(devices.map(({ session }) => session)));
}

/** Revokes what was issued for an authorization code, and whatever descends from that. @see RFC 6749, 4.1.2 */
export function revokeIssuedFor(
  context: Revoker,
  account: Pick<AccountKey, 'uid'>,
  codeStoredId: string,
): Promise<void> {
  return revokeListed(context, account, (all) =>
    all.filter((one) => one.origin === codeStoredId || holdersOf(one).includes(codeStoredId)),
  );
}

/** Revokes exactly these credentials, with their devices. */
export function revoke(
  { store, now }: Revoker,
  credentials: readonly Pick<SessionRecord, 'storedId'>[],
): Promise<void> {
  return forEachConcurrent(credentials, { atOnce: REVOCATIONS_AT_ONCE }, ({ storedId }) =>
    store.killSession(storedId, { deadAt: now() }),
  );
}

/** Revokes the selected credentials until a fresh list has none. */
async function revokeListed(
  context: Revoker,
  account: Pick<AccountKey, 'uid'>,
  select: (all: readonly SessionRecord[]) => readonly SessionRecord[],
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
