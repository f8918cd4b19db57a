/**
 * Copies the region's account events to its journal. Uses a separate cursor, so the journal and other consumers never
 * block each other.
 */

import { entriesOf } from '../../../storage/journal/entries.ts';
import { JOURNAL_READER, type Journal } from '../../../storage/journal/journal.ts';
import { type EventRelayOptions, startEventRelay } from './relay.ts';

/** Determines how precisely a restore can report the time up to which the journal is complete. */
const HEARTBEAT_INTERVAL_MS = 300_000;

/** Starts journaling. Safe to run on several dbwriters. @returns a stop function. */
export function startJournaling(
  journal: Pick<Journal, 'append'>,
  options: Pick<EventRelayOptions, 'store' | 'now' | 'log' | 'everyMs'>,
): () => Promise<void> {
  let lastHeartbeatAt = Number.NEGATIVE_INFINITY;
  return startEventRelay({
    ...options,
    reader: JOURNAL_READER,
    deliver: (events) => journal.append(entriesOf(events)),
    onCaughtUp: async () => {
      const at = options.now();
      if (at - lastHeartbeatAt < HEARTBEAT_INTERVAL_MS) return;
      await journal.append([{ kind: 'heartbeat', at }]);
      lastHeartbeatAt = at;
    },
  });
}
