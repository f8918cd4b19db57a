/**
 * Revokes an account's storage tokens whenever its generation rises, as at a password change, reset or lock, and a
 * session's tokens when it is signed out.
 * The command tries once, and the account event feed delivers what a crash or a storage outage has left undone.
 */

import { REVOCATION_RETENTION_MS, SIGN_OUT_RETENTION_MS } from '../../../domain/assignments/token-payload.ts';
import { withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import { forEachConcurrent } from '../../../platform/concurrency/for-each-concurrent.ts';
import type { Log } from '../../../platform/log/log.ts';
import { limitedLog } from '../../../platform/log/log-limit.ts';
import type { AccountStore, NewPassword } from '../../../storage/ports.ts';
import { batched } from '../../../storage/sql/batching.ts';
import { SIGN_OUTS_MAX } from '../../syncstorage/client.ts';
import { type EventRelayOptions, startEventRelay } from '../events/relay.ts';
import type { SyncData } from './sync-data.ts';

/** How long a command waits for the storage service. Its own caller times out after 1,700 ms. */
const WAIT_TIMEOUT_MS = 500;
/** Each poll and each batch writes the lease, and few events need a call. A batch's sign-outs fit in one. */
const RELAY = { intervalMs: 10_000, batchSize: SIGN_OUTS_MAX } as const;
/** Lets a batch of revocations reach another region within the lease. */
const RELAY_CONCURRENCY = 4;
const NOT_REVOKED = 'storage tokens are not revoked yet: will retry';

/**
 * Returns a view of the store that revokes storage tokens when it raises a generation or revokes a session. A failure
 * is only logged.
 * @param options.inBackground does not wait for the storage service. A write across regions has no time to spare.
 */
export function withTokenRevocation<Store extends AccountStore>(
  store: Store,
  syncData: SyncData,
  log: Log,
  { inBackground = false } = {},
): Store {
  const revokeAfter = async <Outcome>(write: Promise<Outcome>, uid: string, { generation }: NewPassword) => {
    const outcome = await write;
    if (outcome !== 'set') return outcome;
    const revocation = syncData.revokeTokens(uid, generation);
    const warn = (err: unknown) => log.warn({ err, uid }, NOT_REVOKED);
    if (inBackground) revocation.catch(warn);
    else await withTimeout(revocation, WAIT_TIMEOUT_MS).catch(warn);
    return outcome;
  };
  const signOut = batched((sessionIds: string[]) => syncData.signOut(sessionIds), { maxWaitMs: WAIT_TIMEOUT_MS });
  const writes: Pick<AccountStore, 'setPassword' | 'changeEmail' | 'killSession'> = {
    setPassword: (account, change) => revokeAfter(store.setPassword(account, change), account.uid, change.password),
    changeEmail: (account, change) => revokeAfter(store.changeEmail(account, change), account.uid, change.password),
    killSession: async (storedId, options) => {
      await store.killSession(storedId, options);
      // One command may revoke hundreds of sessions, so it cannot wait for each call.
      signOut(storedId).catch((err: unknown) => limitedLog(log).warn({ err }, NOT_REVOKED));
    },
  };
  // A lazy store is a proxy, whose methods cannot be spread.
  return Object.create(store, Object.getOwnPropertyDescriptors(writes));
}

interface RevocationRelayOptions extends Pick<EventRelayOptions, 'store' | 'now' | 'log' | 'intervalMs' | 'onError'> {
  /** Gives each of several nodes its own cursor and lease. @default '' */
  readonly readerSuffix?: string;
}

/** Safe to run on several dbwriters. @returns a stop function */
export function startRevocationRelay(
  syncData: Pick<SyncData, 'revokeTokens' | 'signOut'>,
  options: RevocationRelayOptions,
): () => Promise<void> {
  return startEventRelay({
    ...RELAY,
    ...options,
    reader: `storage${options.readerSuffix ?? ''}`,
    deliver: async (events) => {
      const sessionIds = events.flatMap(({ at, details: { sessionId } }) =>
        typeof sessionId === 'string' && at > options.now() - SIGN_OUT_RETENTION_MS ? [sessionId] : [],
      );
      if (sessionIds.length > 0) await syncData.signOut(sessionIds);
      await forEachConcurrent(events, { atOnce: RELAY_CONCURRENCY }, async ({ kind, uid, at, details }) => {
        if ((kind === 'reset' || kind === 'passwordChange') && at > options.now() - REVOCATION_RETENTION_MS)
          await syncData.revokeTokens(uid, Number(details['generation']));
      });
    },
  });
}
