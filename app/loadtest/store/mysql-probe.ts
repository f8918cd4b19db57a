/**
 * Measures MySQL's cross-region replication lag during a load test. It writes nothing: the writer commits its clock to
 * the table `replication` several times a second, and the probe notes when each second appears in the local replica.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicationRow } from '../../storage/mysql/replication/position.ts';
import type { LagSample } from './probe.ts';

const POLL_INTERVAL_MS = 20;
/** When the probe stops, younger writes may simply be in flight. */
const IN_FLIGHT_MS = 2000;

interface MysqlProbeDeps {
  readonly read: () => Promise<ReplicationRow>;
  readonly region: string;
  readonly now: () => number;
  readonly onSample: (sample: LagSample) => void;
}

/** Reports one sample per second until `stop` is aborted, but none while this region has the writer. */
export async function probeMysql({ read, region, now, onSample }: MysqlProbeDeps, stop: AbortSignal): Promise<void> {
  let row = await read();
  /** The start of the first second that has no sample yet. */
  let next = Math.ceil(now() / 1000) * 1000;
  const report = (at: number, state?: { arrived: false }) => {
    const from = row.region ?? region;
    if (from !== region) onSample({ type: 'lag', at, from, to: region, ms: Math.max(0, now() - at), ...state });
  };
  while (!stop.aborted) {
    await sleep(Math.max(POLL_INTERVAL_MS, next - now()));
    // An unreachable replica shows up as lag.
    row = await read().catch(() => row);
    const writtenAt = Math.floor(row.micros / 1000);
    // After a partition, many seconds arrive at once, and only the last one has its exact time.
    for (; next <= writtenAt; next += 1000) report(writtenAt < next + 1000 ? writtenAt : next);
  }
  for (; next < now() - IN_FLIGHT_MS; next += 1000) report(next, { arrived: false });
}
