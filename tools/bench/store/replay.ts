/** The loop of a baseline worker, which replays recorded statements with a database's plain driver. */

import { handleParentRequests } from '../parent-requests.ts';

/** A sequence holds the statements of one operation. */
export type ReplayWork<Settings = unknown, Sequence = unknown> =
  | { readonly kind: 'connect'; readonly settings: Settings }
  /** Runs the sequences round-robin for `ms`. */
  | { readonly kind: 'repeat'; readonly sequences: readonly Sequence[]; readonly inFlight: number; readonly ms: number }
  /** Runs each sequence once. */
  | { readonly kind: 'once'; readonly sequences: readonly Sequence[]; readonly inFlight: number };

/** Responds to each request with the number of sequences completed per second, or 0 for `connect`. */
export function serveReplays<Settings, Client, Sequence>(
  connect: (settings: Settings) => Promise<Client>,
  replay: (client: Client, sequence: Sequence) => Promise<void>,
): void {
  let client: Client;
  handleParentRequests(async (work: ReplayWork<Settings, Sequence>) => {
    if (work.kind === 'connect') {
      client = await connect(work.settings);
      return { perSecond: 0 };
    }
    const { sequences, inFlight } = work;
    const startedAt = performance.now();
    let count = 0;
    const isDone = () => (work.kind === 'once' ? count >= sequences.length : performance.now() - startedAt >= work.ms);
    const worker = async () => {
      while (!isDone()) await replay(client, sequences[count++ % sequences.length] as Sequence);
    };
    await Promise.all(Array.from({ length: inFlight }, worker));
    return { perSecond: (1000 * count) / (performance.now() - startedAt) };
  });
}
