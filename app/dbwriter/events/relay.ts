/** Delivers the region's feed of account events to other services, from the stored cursor on, by one dbwriter at a time. */

import { randomUUID } from 'node:crypto';
import type { Log } from '../../platform/log.ts';
import type { AccountStore } from '../../storage/ports.ts';
import type { StoredAccountEvent } from '../../storage/records.ts';
import { startRegularWork } from '../regular-work.ts';

/** Delivers up to ten events, in order, each at least once; rejects when one of them may not have arrived. */
export type Deliver = (events: readonly StoredAccountEvent[]) => Promise<void>;

export interface EventRelayOptions {
  readonly store: Pick<AccountStore, 'eventsAfter' | 'takeFeed'>;
  readonly deliver: Deliver;
  /** Each reader has a cursor and a lease of its own. @default 'services' */
  readonly reader?: string;
  /** Called whenever this dbwriter has delivered all that the feed shows. @default - nothing */
  readonly onCaughtUp?: () => Promise<void>;
  readonly now: () => number;
  readonly log: Log;
  /** @default 2000 */
  readonly everyMs?: number;
}

const READER = 'services';
const EVERY_MS = 2000;
/** As many as a topic takes at once, so that they are delivered long before the lease expires. */
const EVENTS_AT_ONCE = 10;
/** After so long without a renewal another dbwriter gets the lease, and repeats deliveries whose cursor was not stored. */
const HELD_MS = 15_000;

/** Starts relaying; several dbwriters may. @returns a function that stops it, and resolves when the current delivery has ended. */
export function startEventRelay(options: EventRelayOptions): () => Promise<void> {
  const { store, deliver, reader = READER, onCaughtUp, now, log, everyMs = EVERY_MS } = options;
  const holder = randomUUID();

  /** @returns whether there may be more events. */
  const relayOnce = async (): Promise<boolean> => {
    const held = () => ({ holder, now: now(), heldUntil: now() + HELD_MS });
    const turn = await store.takeFeed(reader, { ...held(), cursor: undefined });
    if (turn === undefined) return false;
    const events = await store.eventsAfter(turn.cursor, EVENTS_AT_ONCE);
    if (events.length > 0) {
      await deliver(events);
      await store.takeFeed(reader, { ...held(), cursor: events.at(-1)?.cursor });
    }
    if (events.length < EVENTS_AT_ONCE) await onCaughtUp?.();
    return events.length === EVENTS_AT_ONCE;
  };
  return startRegularWork({
    everyMs,
    work: async (signal) => {
      while (!signal.aborted && (await relayOnce()));
    },
    fault: `account events cannot be delivered: trying again for the ${reader}`,
    log,
  });
}
