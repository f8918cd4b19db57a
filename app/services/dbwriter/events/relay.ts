/**
 * Relays the region's account event feed to other services, resuming from a stored cursor. A lease limits this to one
 * dbwriter at a time.
 */

import { randomUUID } from 'node:crypto';
import type { Log } from '../../../platform/log.ts';
import type { AccountStore } from '../../../storage/ports.ts';
import type { StoredAccountEvent } from '../../../storage/records.ts';
import { startPeriodicTask } from '../periodic-task.ts';

/** Delivers a batch of events in order, at least once. Rejects if any of them may not have been delivered. */
export type Deliver = (events: readonly StoredAccountEvent[]) => Promise<void>;

export interface EventRelayOptions {
  readonly store: Pick<AccountStore, 'eventsAfter' | 'takeFeed'>;
  readonly deliver: Deliver;
  /** The consumer name. Each consumer has a separate cursor and lease. @default 'services' */
  readonly reader?: string;
  /** Called whenever this dbwriter reaches the end of the feed. @default - no-op */
  readonly onCaughtUp?: () => Promise<void>;
  readonly now: () => number;
  readonly log: Log;
  /** @default 2000 */
  readonly everyMs?: number;
  /** @default 10 */
  readonly batchSize?: number;
}

const DEFAULT_READER = 'services';
const POLL_INTERVAL_MS = 2000;
/** The SNS batch limit. One batch is delivered long before the lease expires. */
const BATCH_SIZE = 10;
/** When the lease expires, another dbwriter takes over and redelivers from the last stored cursor. */
const LEASE_MS = 15_000;

/** Starts the relay. Safe to run on several dbwriters. @returns a stop function that waits for the current delivery. */
export function startEventRelay(options: EventRelayOptions): () => Promise<void> {
  const { store, deliver, reader = DEFAULT_READER, onCaughtUp, now, log, everyMs = POLL_INTERVAL_MS } = options;
  const { batchSize = BATCH_SIZE } = options;
  const holder = randomUUID();

  /** @returns whether there may be more events. */
  const relayOnce = async (): Promise<boolean> => {
    const leaseRequest = () => ({ holder, now: now(), heldUntil: now() + LEASE_MS });
    // `takeFeed` acquires or renews the lease, and saves the cursor if one is given.
    const lease = await store.takeFeed(reader, { ...leaseRequest(), cursor: undefined });
    if (lease === undefined) return false;
    const events = await store.eventsAfter(lease.cursor, batchSize);
    if (events.length > 0) {
      await deliver(events);
      await store.takeFeed(reader, { ...leaseRequest(), cursor: events.at(-1)?.cursor });
    }
    if (events.length < batchSize) await onCaughtUp?.();
    return events.length === batchSize;
  };
  return startPeriodicTask({
    everyMs,
    work: async (signal) => {
      while (!signal.aborted && (await relayOnce()));
    },
    errorMessage: `failed to deliver account events to the ${reader}: will retry`,
    log,
  });
}
