/**
 * Records the outcome of Cassandra's scheduled repairs, and runs a daily Paxos repair, which that schedule does not
 * include.
 */

import type { Log } from '../../platform/log.ts';
import { type ManagementClient, ManagementError } from '../management/client.ts';
import { begins, looksAt, ringParts, scheduledRound } from './questions.ts';
import { readRecords, record } from './records.ts';

/**
 * The keyspace that uses cross-region LWTs. They are accepted by a global quorum, but the coordinator waits for the
 * commit only in its own data center. A Paxos repair must commit them to a quorum before the Paxos state expires after
 * ten days.
 */
const DECIDED_KEYSPACE = 'picl_claims';
const DAY_MS = 86_400_000;
const RETRY_MS = 600_000;

interface KeeperParts {
  readonly management: ManagementClient;
  /** The node's own address. */
  readonly address: string;
  readonly dataFolder: string;
  readonly log: Log;
  readonly now: () => number;
}

/** Returns a function to call every minute. Failed JMX requests are retried on the next call. */
export function createRepairKeeper(parts: KeeperParts): () => Promise<void> {
  const followSchedule = scheduleFollower(parts);
  const repairDecisions = decisionsRepairer(parts);
  return async () => {
    if ((await readRecords(parts.dataFolder)) === undefined) await record(parts.dataFolder, {}, parts.now());
    for (const step of [followSchedule, repairDecisions]) {
      await step().catch((error: unknown) => {
        // Cassandra is down or starting, which the health checks already report.
        if (!(error instanceof ManagementError)) throw error;
      });
    }
  };
}

function scheduleFollower({ management, dataFolder, log, now }: KeeperParts): () => Promise<void> {
  let idleAfter: string | undefined;
  return async () => {
    const [{ StartTime }, running, failed, skipped, skippedTables, ...turns] = await management.ask(...scheduledRound);
    const rounds = turns.reduce((sum, { Count }) => sum + Count, 0);
    const round = `${StartTime}/${rounds}`;
    // Cassandra counts a round shortly before it reports it as running, so require two consecutive idle readings.
    const hasEnded = running.Value === 0 && idleAfter === round;
    idleAfter = running.Value === 0 ? round : undefined;
    if (!hasEnded || rounds === 0 || (await readRecords(dataFolder))?.round === round) return;
    const left = { failedRanges: failed.Value, skippedRanges: skipped.Value, skippedTables: skippedTables.Value };
    const isWhole = Object.values(left).every((count) => count === 0);
    await record(dataFolder, { round, ...(isWhole ? { rows: isoTime(now()) } : {}) }, now());
    if (isWhole) log.info('scheduled repair completed');
    else log.warn(left, 'scheduled repair was incomplete: the next round retries');
  };
}

function decisionsRepairer({ management, address, dataFolder, log, now }: KeeperParts): () => Promise<void> {
  let running: number | undefined;
  let triedAt = Number.NEGATIVE_INFINITY;
  const done = async () => {
    await record(dataFolder, { decisions: isoTime(now()) }, now());
    log.info('Paxos repair completed');
  };
  return async () => {
    if (running !== undefined) {
      const [{ state, said }] = await management.ask(looksAt(running));
      if (state === 'running') return;
      running = undefined;
      if (state === 'done') await done();
      else log.warn({ reason: said }, 'Paxos repair failed and will be retried');
      return;
    }
    if (now() - triedAt < RETRY_MS) return;
    const [{ EndpointToHostId, Keyspaces }] = await management.ask(ringParts);
    const { decisions } = (await readRecords(dataFolder)) ?? {};
    const isDue = isTurn({ now: now(), address, members: Object.keys(EndpointToHostId), last: decisions });
    if (!isDue || !Keyspaces.includes(DECIDED_KEYSPACE)) return;
    triedAt = now();
    const [number] = await management.ask(begins({ keyspace: DECIDED_KEYSPACE, what: 'decisions', ranges: 'primary' }));
    // Zero means that there are no other replicas.
    if (number === 0) await done();
    else running = number;
  };
}

interface Turn {
  readonly now: number;
  readonly address: string;
  /** Addresses of all cluster members, up or down. */
  readonly members: readonly string[];
  /** Time of the node's last Paxos repair, if any. */
  readonly last: string | undefined;
}

/**
 * Whether the node's Paxos repair is due. Each node has a fixed time slot in the day, which avoids overlaps without
 * coordination.
 */
export function isTurn({ now, address, members, last }: Turn): boolean {
  const place = [...members].sort().indexOf(address);
  if (place < 0) return false;
  const partMs = DAY_MS / members.length;
  const dayBegan = Math.floor(now / DAY_MS) * DAY_MS;
  const partBegan = dayBegan + place * partMs;
  return now >= partBegan && now < partBegan + partMs && (last === undefined || Date.parse(last) < partBegan);
}

function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}
