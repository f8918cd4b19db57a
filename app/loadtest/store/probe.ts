/**
 * Measures Cassandra's cross-region replication lag during a load test.
 * A probe in each region writes one heartbeat row per second, and polls the local replicas for the other regions'
 * heartbeats. The lag is the time from a heartbeat's write until it is first read in another region. A heartbeat is
 * identified by its Unix time in seconds, so variables named `second` are heartbeat IDs.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { CassandraClient } from '../../storage/cassandra/client.ts';
import { mailValues, queuedMail } from '../../storage/cassandra/columns.ts';
import { STATEMENTS } from '../../storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import type { QueuedMail } from '../../storage/mail-ports.ts';

const POLL_INTERVAL_MS = 20;
/** How long a stopped probe waits for rows that are still being replicated. */
const DRAIN_TIMEOUT_MS = 2000;
const PAGE_SIZE = 60;
/** The TTL of a row. It exceeds the longest probe run, so that no row expires before it is read. */
const ROW_TTL_SECONDS = 5 * 86_400;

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

// Heartbeats are stored in the email queue table, picl.mails, under the partition key `lag-probe:REGION`. The service
// never sees them, because it reads only partitions whose key is a plain region name.
const partitionOf = (region: string) => ({ region: `lag-probe:${region}`, minute: 0 });
const toRowId = (second: number): string => String(second).padStart(12, '0');
const toUnixSeconds = (ms: number): number => Math.floor(ms / 1000);

/** Ignores `StoreUnavailable`, so that the probe continues. The Cassandra client has already logged the cause. */
function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof StoreUnavailable)) throw error;
}

/**
 * Returns a function that writes one heartbeat. The email table's fields are reused as follows:
 * - `takenAt` is the time of the write.
 * - `sealed` is the ID of the last heartbeat that Cassandra acknowledged. A reader uses it to distinguish failed writes
 * from delayed writes.
 * - `kind` is `end` for the final heartbeat and `tick` for all others.
 */
export function createLagWriter({
  client,
  region,
  now,
}: ProbeDeps): (second: number, kind: 'tick' | 'end') => Promise<void> {
  let lastAckedSecond = 0;
  return async (second, kind) => {
    const row = mailValues({ id: toRowId(second), uid: '', kind, sealed: String(lastAckedSecond), takenAt: now() });
    const values = { ...partitionOf(region), ...row, written_at: client.timestamp(), seconds: ROW_TTL_SECONDS };
    lastAckedSecond =
      (await client.write(STATEMENTS.addMail, values).then(() => second, ignoreUnavailable)) ?? lastAckedSecond;
  };
}

/**
 * Reads the heartbeats that the region `from` writes from now on. Hinted handoff can deliver rows out of order, so the
 * reader keeps polling for missing rows until they arrive.
 */
export function createLagReader({ client, region, now, onSample }: ProbeDeps, from: string) {
  const startedAt = now();
  const missingSeconds = new Set<number>();
  let newestSecond = toUnixSeconds(startedAt);
  let hasEnded = false;
  const handleHeartbeat = ({ id, kind, sealed, takenAt: at }: QueuedMail): void => {
    const second = Number(id);
    const lastAckedSecond = Math.max(Number(sealed), toUnixSeconds(startedAt));
    if (at < startedAt || (second <= newestSecond && !missingSeconds.has(second))) return;
    // Unseen rows up to the last acknowledged heartbeat may still arrive.
    for (let missingSecond = newestSecond + 1; missingSecond <= lastAckedSecond; missingSecond += 1)
      missingSeconds.add(missingSecond);
    // All writes between the last acknowledged heartbeat and this row failed, so stop waiting for them. The loop also
    // removes this row, which has now arrived.
    for (let gap = lastAckedSecond + 1; gap <= second; gap += 1) missingSeconds.delete(gap);
    if (second > newestSecond) {
      newestSecond = second;
      hasEnded = kind === 'end';
    }
    if (kind !== 'end') onSample({ type: 'lag', at, from, to: region, ms: Math.max(0, now() - at) });
  };
  const readAfter = async (after: number): Promise<void> => {
    const values = { ...partitionOf(from), after: toRowId(after), rows_max: PAGE_SIZE };
    const rows = await client.read(STATEMENTS.mailsAfter, values).catch(ignoreUnavailable);
    for (const row of rows ?? []) handleHeartbeat(queuedMail(row));
  };
  /** Returns the IDs of the rows that are expected by the time `until` (ms since the epoch) and have not arrived. */
  const pendingSeconds = (until: number): number[] => {
    const afterNewest = Array.from(
      { length: hasEnded ? 0 : toUnixSeconds(until) - newestSecond },
      (_, index) => newestSecond + 1 + index,
    );
    return [...missingSeconds, ...afterNewest].filter((second) => second <= toUnixSeconds(until)).sort((a, b) => a - b);
  };
  return {
    poll: async (): Promise<void> => {
      await readAfter(newestSecond);
      const [missingSecond] = missingSeconds;
      if (missingSecond === undefined) return;
      // Move the missing rows that this read covers to the end of the set. The next poll then reads a different page,
      // so a row that never arrives cannot block the search for later rows.
      for (let second = missingSecond; second < missingSecond + PAGE_SIZE; second += 1)
        if (missingSeconds.delete(second)) missingSeconds.add(second);
      await readAfter(missingSecond - 1);
    },
    isComplete: (until: number): boolean => pendingSeconds(until).length === 0,
    reportMissing: (until: number): void => {
      for (const at of pendingSeconds(until).map((second) => second * 1000))
        onSample({ type: 'lag', at, from, to: region, ms: now() - at, arrived: false });
    },
  };
}

/** Runs the probe until `stop` is aborted. Shutdown takes at most `DRAIN_TIMEOUT_MS` plus one request. */
export async function probe(deps: ProbeDeps, otherRegions: readonly string[], stop: AbortSignal): Promise<void> {
  const { now } = deps;
  const writeRows = async (): Promise<void> => {
    const write = createLagWriter(deps);
    for (let second = 0; ;) {
      second = Math.max(second, toUnixSeconds(now())) + 1;
      const isRunning = await sleep(second * 1000 - now(), true, { signal: stop }).catch(() => false);
      await write(second, isRunning ? 'tick' : 'end');
      if (!isRunning) return;
    }
  };
  const readRows = async (from: string): Promise<void> => {
    const reader = createLagReader(deps, from);
    // Rows are written at the start of each second, so skip polling once the current second's row has arrived.
    while (!stop.aborted) await Promise.all([reader.isComplete(now()) || reader.poll(), sleep(POLL_INTERVAL_MS)]);
    const stoppedAt = now();
    while (!reader.isComplete(stoppedAt) && now() < stoppedAt + DRAIN_TIMEOUT_MS)
      await Promise.all([reader.poll(), sleep(POLL_INTERVAL_MS)]);
    reader.reportMissing(stoppedAt);
  };
  await Promise.all([writeRows(), ...otherRegions.map(readRows)]);
}
