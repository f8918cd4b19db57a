/** Measures replication lag: each region's probe writes one row a second, and polls its own replicas for the rows of the others. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { CassandraClient } from '../../storage/cassandra/client.ts';
import { mailValues, queuedMail } from '../../storage/cassandra/columns.ts';
import { STATEMENTS } from '../../storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import type { QueuedMail } from '../../storage/mail-ports.ts';

const POLL_MS = 20;
/** After the stop, the probe waits this long for writes that are still on their way. */
const LINGER_MS = 2000;
const PAGE_ROWS = 60;
/** Longer than the longest probe, so that no row expires before it is read. */
const ROW_SECONDS = 5 * 86_400;

/** `at` is the time of the write, in ms since the epoch. With `arrived: false`, `ms` is a lower bound. */
export type LagSample = { type: 'lag'; at: number; from: string; to: string; ms: number; arrived?: false };

interface ProbeDeps {
  readonly client: CassandraClient;
  readonly region: string;
  readonly now: () => number;
  readonly onSample: (sample: LagSample) => void;
}

// Rows are in picl.mails, which dbwriters read only by the name of their region. A row's id is its second since the epoch.
const partitionOf = (region: string) => ({ region: `lag-probe:${region}`, minute: 0 });
const idOf = (second: number): string => String(second).padStart(12, '0');
const secondOf = (ms: number): number => Math.floor(ms / 1000);

/** The client logs why the store is unavailable, and the probe continues. */
function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof StoreUnavailable)) throw error;
}

/** Each row names the last acknowledged one, so that a reader can tell a failed write from a late one. `end` says that no more follow. */
export function createLagWriter({
  client,
  region,
  now,
}: ProbeDeps): (second: number, kind: 'tick' | 'end') => Promise<void> {
  let previous = 0;
  return async (second, kind) => {
    const row = mailValues({ id: idOf(second), uid: '', kind, sealed: String(previous), takenAt: now() });
    const values = { ...partitionOf(region), ...row, written_at: client.timestamp(), seconds: ROW_SECONDS };
    previous = (await client.write(STATEMENTS.addMail, values).then(() => second, ignoreUnavailable)) ?? previous;
  };
}

/** Reads the rows that one other region writes from now on. Hints are replayed in any order, so gaps are read again until they close. */
export function createLagReader({ client, region, now, onSample }: ProbeDeps, from: string) {
  const startedAt = now();
  const missing = new Set<number>();
  let [newest, hasEnded] = [secondOf(startedAt), false];
  const accept = ({ id, kind, sealed, takenAt: at }: QueuedMail): void => {
    const [second, previous] = [Number(id), Math.max(Number(sealed), secondOf(startedAt))];
    if (at < startedAt || (second <= newest && !missing.has(second))) return;
    for (let gap = newest + 1; gap <= previous; gap += 1) missing.add(gap);
    for (let gap = previous + 1; gap <= second; gap += 1) missing.delete(gap);
    if (second > newest) [newest, hasEnded] = [second, kind === 'end'];
    if (kind !== 'end') onSample({ type: 'lag', at, from, to: region, ms: Math.max(0, now() - at) });
  };
  const readAfter = async (after: number): Promise<void> => {
    const values = { ...partitionOf(from), after: idOf(after), rows_max: PAGE_ROWS };
    const rows = await client.read(STATEMENTS.mailsAfter, values).catch(ignoreUnavailable);
    for (const row of rows ?? []) accept(queuedMail(row));
  };
  /** Seconds up to `until` (ms) whose row is expected and has not arrived. */
  const awaited = (until: number): number[] => {
    const later = Array.from({ length: hasEnded ? 0 : secondOf(until) - newest }, (_, index) => newest + 1 + index);
    return [...missing, ...later].filter((second) => second <= secondOf(until)).sort((a, b) => a - b);
  };
  return {
    poll: async (): Promise<void> => {
      await readAfter(newest);
      const [gap] = missing;
      if (gap === undefined) return;
      // Poll gaps round-robin, so that a row that never arrives does not hide later ones.
      for (let second = gap; second < gap + PAGE_ROWS; second += 1) if (missing.delete(second)) missing.add(second);
      await readAfter(gap - 1);
    },
    isComplete: (until: number): boolean => awaited(until).length === 0,
    reportMissing: (until: number): void => {
      for (const at of awaited(until).map((second) => second * 1000))
        onSample({ type: 'lag', at, from, to: region, ms: now() - at, arrived: false });
    },
  };
}

/** Runs until `stop` aborts, and at most LINGER_MS and one request longer. */
export async function probe(deps: ProbeDeps, others: readonly string[], stop: AbortSignal): Promise<void> {
  const { now } = deps;
  const writeRows = async (): Promise<void> => {
    const write = createLagWriter(deps);
    for (let second = 0; ; ) {
      second = Math.max(second, secondOf(now())) + 1;
      const isDue = await sleep(second * 1000 - now(), true, { signal: stop }).catch(() => false);
      await write(second, isDue ? 'tick' : 'end');
      if (!isDue) return;
    }
  };
  const readRows = async (from: string): Promise<void> => {
    const reader = createLagReader(deps, from);
    // Rows are written on the second, so nothing is read between one's arrival and the next second.
    while (!stop.aborted) await Promise.all([reader.isComplete(now()) || reader.poll(), sleep(POLL_MS)]);
    const stoppedAt = now();
    while (!reader.isComplete(stoppedAt) && now() < stoppedAt + LINGER_MS)
      await Promise.all([reader.poll(), sleep(POLL_MS)]);
    reader.reportMissing(stoppedAt);
  };
  await Promise.all([writeRows(), ...others.map(readRows)]);
}
