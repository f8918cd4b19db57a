/** Copies the region's account events into its journal, by a cursor of its own: neither the journal nor other receivers wait for each other. */

import { entriesOf } from '../../storage/journal/entries.ts';
import { JOURNAL_READER, type Journal } from '../../storage/journal/journal.ts';
import { type EventRelayOptions, startEventRelay } from './relay.ts';

/** What a restore can say of the journal's end is as exact as this. */
const HEARTBEAT_EVERY_MS = 300_000;

/** Several dbwriters may. @returns a function that stops it. */
export function startJournaling(
  journal: Pick<Journal, 'append'>,
  options: Pick<EventRelayOptions, 'store' | 'now' | 'log' | 'everyMs'>,
): () => Promise<void> {
  let beatAt = Number.NEGATIVE_INFINITY;
  return startEventRelay({
    ...options,
    reader: JOURNAL_READER,
    deliver: (events) => journal.append(entriesOf(events)),
    onCaughtUp: async () => {
      const at = options.now();
      if (at - beatAt < HEARTBEAT_EVERY_MS) return;
      await journal.append([{ kind: 'heartbeat', at }]);
      beatAt = at;
    },
  });
}
