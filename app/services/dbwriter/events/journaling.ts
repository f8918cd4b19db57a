/**
 * Copies the region's account events to the journal, a log outside Cassandra. A restore replays the journal, so that
 * account deletions and password changes since the backup are not undone.
 * Journaling has its own cursor in the event feed, so it never blocks other consumers or waits for them.
 */

import { toJournalEntries } from '../../../storage/journal/entries.ts';
import { JOURNAL_READER, type Journal } from '../../../storage/journal/journal.ts';
import { type EventRelayOptions, startEventRelay } from './relay.ts';

/**
 * How often a heartbeat entry is written. A restore uses heartbeats to report the time up to which the journal is
 * complete.
 */
const HEARTBEAT_INTERVAL_MS = 300_000;

/** Starts journaling. Safe to run on several dbwriters. @returns a stop function. */
export function startJournaling(
  journal: Pick<Journal, 'append'>,
  options: Pick<EventRelayOptions, 'store' | 'now' | 'log' | 'intervalMs'>,
): () => Promise<void> {
  let lastHeartbeatAt = Number.NEGATIVE_INFINITY;
  return startEventRelay({
    ...options,
    reader: JOURNAL_READER,
    deliver: (events) => journal.append(toJournalEntries(events)),
    onCaughtUp: async () => {
      const at = options.now();
      if (at - lastHeartbeatAt < HEARTBEAT_INTERVAL_MS) return;
      await journal.append([{ kind: 'heartbeat', at }]);
      lastHeartbeatAt = at;
    },
  });
}
