/**
 * Records the outcome of Cassandra's scheduled repairs, and runs a daily Paxos repair, which that schedule does not
 * include.
 */

import { DAY_MS } from '../../../platform/durations.ts';
import type { Log } from '../../../platform/log/log.ts';
import { type ManagementClient, ManagementError } from '../management/client.ts';
import {
  autoRepairMetricRequests,
  membersAndKeyspaces,
  repairStatusRequest,
  startRepairRequest,
} from './jmx-requests.ts';
import { readRepairRecords, updateRepairRecords } from './records.ts';

/**
 * The keyspace that uses cross-region LWTs. They are accepted by a global quorum, but the coordinator waits for the
 * commit only in its own data center. A Paxos repair must commit them to a quorum before the Paxos state expires after
 * ten days.
 */
const PAXOS_KEYSPACE = 'picl_claims';
const RETRY_MS = 600_000;

interface SchedulerDeps {
  readonly management: ManagementClient;
  /** The node's own address. */
  readonly address: string;
  readonly dataFolder: string;
  readonly log: Log;
  readonly now: () => number;
}

/** Returns a function to call every minute. Failed JMX requests are retried on the next call. */
export function createRepairScheduler(deps: SchedulerDeps): () => Promise<void> {
  const trackAutoRepair = createAutoRepairTracker(deps);
  const repairPaxos = createPaxosRepairer(deps);
  return async () => {
    if ((await readRepairRecords(deps.dataFolder)) === undefined)
      await updateRepairRecords(deps.dataFolder, {}, deps.now());
    for (const step of [trackAutoRepair, repairPaxos]) {
      await step().catch((error: unknown) => {
        // Cassandra is down or starting, which the health checks already report.
        if (!(error instanceof ManagementError)) throw error;
      });
    }
  };
}

function createAutoRepairTracker({ management, dataFolder, log, now }: SchedulerDeps): () => Promise<void> {
  let previouslyIdleRound: string | undefined;
  return async () => {
    const [{ StartTime }, running, failed, skipped, skippedTables, ...roundCounters] = await management.request(
      ...autoRepairMetricRequests,
    );
    const roundCount = roundCounters.reduce((sum, { Count }) => sum + Count, 0);
    const roundId = `${StartTime}/${roundCount}`;
    // Cassandra increments its round counter shortly before it reports the round as running. A single idle reading
    // could therefore precede the round, so require two in a row.
    const hasEnded = running.Value === 0 && previouslyIdleRound === roundId;
    previouslyIdleRound = running.Value === 0 ? roundId : undefined;
    if (!hasEnded || roundCount === 0 || (await readRepairRecords(dataFolder))?.round === roundId) return;
    const unrepaired = { failedRanges: failed.Value, skippedRanges: skipped.Value, skippedTables: skippedTables.Value };
    const isComplete = Object.values(unrepaired).every((count) => count === 0);
    await updateRepairRecords(dataFolder, { round: roundId, ...(isComplete ? { rows: isoTime(now()) } : {}) }, now());
    if (isComplete) log.info('scheduled repair completed');
    else log.warn(unrepaired, 'scheduled repair was incomplete: the next round retries');
  };
}

function createPaxosRepairer({ management, address, dataFolder, log, now }: SchedulerDeps): () => Promise<void> {
  let runningRepairNumber: number | undefined;
  let lastAttemptAt = Number.NEGATIVE_INFINITY;
  const recordSuccess = async () => {
    await updateRepairRecords(dataFolder, { decisions: isoTime(now()) }, now());
    log.info('Paxos repair completed');
  };
  return async () => {
    if (runningRepairNumber !== undefined) {
      const [{ state, said: statusMessage }] = await management.request(repairStatusRequest(runningRepairNumber));
      if (state === 'running') return;
      runningRepairNumber = undefined;
      if (state === 'done') await recordSuccess();
      else log.warn({ reason: statusMessage }, 'Paxos repair failed and will be retried');
      return;
    }
    if (now() - lastAttemptAt < RETRY_MS) return;
    const [{ EndpointToHostId, Keyspaces }] = await management.request(membersAndKeyspaces);
    const { decisions: lastPaxosRepairAt } = (await readRepairRecords(dataFolder)) ?? {};
    const isDue = isPaxosRepairDue({
      now: now(),
      address,
      members: Object.keys(EndpointToHostId),
      last: lastPaxosRepairAt,
    });
    if (!isDue || !Keyspaces.includes(PAXOS_KEYSPACE)) return;
    lastAttemptAt = now();
    const [repairNumber] = await management.request(
      startRepairRequest({ keyspace: PAXOS_KEYSPACE, what: 'decisions', ranges: 'primary' }),
    );
    // Zero means that there are no other replicas.
    if (repairNumber === 0) await recordSuccess();
    else runningRepairNumber = repairNumber;
  };
}

interface SlotOptions {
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
export function isPaxosRepairDue({ now, address, members, last }: SlotOptions): boolean {
  const slot = [...members].sort().indexOf(address);
  if (slot < 0) return false;
  const slotMs = DAY_MS / members.length;
  const dayStart = Math.floor(now / DAY_MS) * DAY_MS;
  const slotStart = dayStart + slot * slotMs;
  return now >= slotStart && now < slotStart + slotMs && (last === undefined || Date.parse(last) < slotStart);
}

function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}
