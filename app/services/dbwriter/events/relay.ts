/**
 * Relays the region's account event feed to other services, resuming from a stored cursor. A lease limits this to one
 * dbwriter at a time.
 */

import type { Log } from '../../../platform/log/log.ts';
import type { AccountStore } from '../../../storage/ports.ts';
import type { StoredAccountEvent } from '../../../storage/records.ts';
import { type FeedConsumer, startFeedConsumer } from '../feed-consumer.ts';

/** Delivers a batch of events in order, at least once. Rejects if any of them may not have been delivered. */
export type Deliver = (events: readonly StoredAccountEvent[]) => Promise<void>;

export interface EventRelayOptions extends Pick<FeedConsumer<StoredAccountEvent>, 'onCaughtUp' | 'onError'> {
  readonly store: Pick<AccountStore, 'eventsAfter' | 'takeFeed'>;
  readonly deliver: Deliver;
  /** The consumer name. Each consumer has a separate cursor and lease. @default 'services' */
  readonly reader?: string;
  readonly now: () => number;
  readonly log: Log;
  /** @default 2000 */
  readonly intervalMs?: number;
  /** @default 10 */
  readonly batchSize?: number;
}

const DEFAULT_READER = 'services';
const POLL_INTERVAL_MS = 2000;
/** The SNS batch limit. One batch is delivered long before the lease expires. */
const BATCH_SIZE = 10;
const LEASE_MS = 15_000;

/** Starts the relay. Safe to run on several dbwriters. @returns a stop function that waits for the current delivery. */
export function startEventRelay(options: EventRelayOptions): () => Promise<void> {
  const { store, reader = DEFAULT_READER, intervalMs = POLL_INTERVAL_MS, batchSize = BATCH_SIZE } = options;
  return startFeedConsumer<StoredAccountEvent>({
    ...options,
    read: (after, limit) => store.eventsAfter(after, limit),
    errorMessage: `failed to deliver account events to the ${reader}: will retry`,
    leaseMs: LEASE_MS,
    reader,
    intervalMs,
    batchSize,
  });
}
