/**
 * Revokes an account's storage tokens whenever its generation rises, as at a password change, reset or lock.
 * The command tries once, and the account event feed delivers what a crash or a storage outage has left undone.
 */

import { REVOCATION_RETENTION_MS } from '../../../domain/assignments/token-payload.ts';
import { withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import { forEachConcurrent } from '../../../platform/concurrency/for-each-concurrent.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { AccountStore, NewPassword } from '../../../storage/ports.ts';
import { type EventRelayOptions, startEventRelay } from '../events/relay.ts';
import type { SyncData } from './sync-data.ts';

/** How long a command waits for the storage service. Its own caller times out after 1,700 ms. */
const WAIT_TIMEOUT_MS = 500;
/** Each poll and each batch writes the lease, and few events need a call. */
const RELAY = { intervalMs: 10_000, batchSize: 200 } as const;
/** Lets a batch of revocations reach another region within the lease. */
const RELAY_CONCURRENCY = 4;

/**
 * Returns a view of the store that revokes storage tokens when it raises a generation. A failure is only logged.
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
    const warn = (err: unknown) => log.warn({ err, uid }, 'storage tokens are not revoked yet: will retry');
    if (inBackground) revocation.catch(warn);
    else await withTimeout(revocation, WAIT_TIMEOUT_MS).catch(warn);
    return outcome;
  };
  const writes: Pick<AccountStore, 'setPassword' | 'changeEmail'> = {
    setPassword: (account, change) => revokeAfter(store.setPassword(account, change), account.uid, change.password),
    changeEmail: (account, change) => revokeAfter(store.changeEmail(account, change), account.uid, change.password),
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
  syncData: Pick<SyncData, 'revokeTokens'>,
  options: RevocationRelayOptions,
): () => Promise<void> {
  return startEventRelay({
    ...RELAY,
    ...options,
    reader: `storage${options.readerSuffix ?? ''}`,
    deliver: (events) =>
      forEachConcurrent(events, { atOnce: RELAY_CONCURRENCY }, async ({ kind, uid, at, details }) => {
        if ((kind === 'reset' || kind === 'passwordChange') && at > options.now() - REVOCATION_RETENTION_MS)
          await syncData.revokeTokens(uid, Number(details['generation']));
      }),
  });
}
