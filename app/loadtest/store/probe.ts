/**
 * Measures Cassandra's cross-region replication lag during a load test. A probe in each region writes one heartbeat row
 * per second, and polls the local replicas for the other regions' heartbeats.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { CassandraClient } from '../../storage/cassandra/client.ts';
import { mailValues, queuedMail } from '../../storage/cassandra/columns.ts';
import { STATEMENTS } from '../../storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import type { QueuedMail } from '../../storage/mail-ports.ts';

const POLL_MS = 20;
/** How long a stopped probe waits for rows that are still being replicated. */
const LINGER_MS = 2000;
const PAGE_ROWS = 60;
/** The TTL of a row. It exceeds the longest probe run, so that no row expires before it is read. */
const ROW_SECONDS = 5 * 86_400;

/**
 * One lag measurement. `at` is the time of the write, in ms since the epoch, and `ms` is the lag. If `arrived` is
 * false, the row had not arrived when the probe stopped, so `ms` is a lower bound.
 */
export type LagSample = { type: 'lag'; at: number; from: string; to: string; ms: number; arrived?: false };

interface ProbeDeps {
  readonly client: CassandraClient;
  readonly region: string;
  readonly now: () => number;
  readonly onSample: (sample: LagSample) => void;
}

// Heartbeats reuse the email queue table, picl.mails. The service ignores them, because it reads only partitions that
// are named after a region. A row's ID is its Unix time in seconds.
const partitionOf = (region: string) => ({ region: `lag-probe:${region}`, minute: 0 });
const idOf = (second: number): string => String(second).padStart(12, '0');
const secondOf = (ms: number): number => Math.floor(ms / 1000);

/** Ignores `StoreUnavailable`, so that the probe continues. The Cassandra client has already logged the cause. */
function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof StoreUnavailable)) throw error;
}

/**
 * Returns a function that writes one heartbeat. The row's `sealed` column holds the ID of the last acknowledged
 * heartbeat, so that a reader can distinguish a failed write from a delayed write. The last row has the kind `end`.
 */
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

/**
 * Reads the heartbeats that the region `from` writes from now on. Hinted handoff can deliver rows out of order, so the
 * reader keeps polling for missing rows until they arrive.
 */
export function createLagReader({ client, region, now, onSample }: ProbeDeps, from: string) {
  const startedAt = now();
  const missing = new Set<number>();
  let [newest, hasEnded] = [secondOf(startedAt), false];
  const accept = ({ id, kind, sealed, takenAt: at }: QueuedMail): void => {
    const [second, previous] = [Number(id), Math.max(Number(sealed), secondOf(startedAt))];
    if (at < startedAt || (second <= newest && !missing.has(second))) return;
    // Unseen rows up to the last acknowledged heartbeat may still arrive.
    for (let gap = newest + 1; gap <= previous; gap += 1) missing.add(gap);
    // The writes between that heartbeat and this row failed, so stop waiting for them and for this row.
    for (let gap = previous + 1; gap <= second; gap += 1) missing.delete(gap);
    if (second > newest) [newest, hasEnded] = [second, kind === 'end'];
    if (kind !== 'end') onSample({ type: 'lag', at, from, to: region, ms: Math.max(0, now() - at) });
  };
  const readAfter = async (after: number): Promise<void> => {
    const values = { ...partitionOf(from), after: idOf(after), rows_max: PAGE_ROWS };
    const rows = await client.read(STATEMENTS.mailsAfter, values).catch(ignoreUnavailable);
    for (const row of rows ?? []) accept(queuedMail(row));
  };
  /** Returns the IDs of the rows that are expected by the time `until` (ms since the epoch) and have not arrived. */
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

/** Runs the probe until `stop` is aborted. Shutdown takes at most LINGER_MS plus one request. */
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
    // Rows are written at the start of each second, so skip polling once the current second's row has arrived.
    while (!stop.aborted) await Promise.all([reader.isComplete(now()) || reader.poll(), sleep(POLL_MS)]);
    const stoppedAt = now();
    while (!reader.isComplete(stoppedAt) && now() < stoppedAt + LINGER_MS)
      await Promise.all([reader.poll(), sleep(POLL_MS)]);
    reader.reportMissing(stoppedAt);
  };
  await Promise.all([writeRows(), ...others.map(readRows)]);
}
