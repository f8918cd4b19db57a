/** Repairs that a ring node leads: begun by one question to Cassandra, and looked at by others. */

import * as z from 'zod';
import { executes, type Question, reads } from '../management/client.ts';

const SERVICE = 'org.apache.cassandra.db:type=StorageService';
const FULL_METRICS = 'org.apache.cassandra.metrics:type=AutoRepair,repairType=full';

const count = z.number().int().nonnegative();

/**
 * `rows`: all replicas of all rows are compared, and each gets what it misses; what was decided by conditional writes is finished first.
 * `decisions`: only the latter, which is cheap.
 */
export const REPAIRED = ['rows', 'decisions'] as const;
export type Repaired = (typeof REPAIRED)[number];

export interface RepairRequest {
  readonly keyspace: string;
  readonly what: Repaired;
  /** `own`: all that the node has a replica of. `primary`: its share, so that all nodes together repair everything once. */
  readonly ranges: 'own' | 'primary';
  /** Whether replicas that are away are left out. @default false: the repair fails */
  readonly withoutAway?: boolean | undefined;
}

/** Begins a repair. Its answer is the repair's number, or 0 when no other node has replicas of these rows. */
export function begins({ keyspace, what, ranges, withoutAway = false }: RepairRequest): Question<number> {
  const options = {
    parallelism: 'parallel',
    primaryRange: String(ranges === 'primary'),
    incremental: 'false',
    forceRepair: String(withoutAway),
    jobThreads: '1',
    ignoreUnreplicatedKeyspaces: 'true',
    repairPaxos: 'true',
    paxosOnly: String(what === 'decisions'),
  };
  return executes(SERVICE, { operation: 'repairAsync', parameters: [keyspace, options] }, count);
}

export interface RepairState {
  /** `unknown`: no thread has taken it up yet, Cassandra has started again since, or it ended more than a day ago. */
  readonly state: 'running' | 'done' | 'failed' | 'unknown';
  /** What Cassandra says of it, for people. */
  readonly said: string;
}

const STATES: Readonly<Record<string, RepairState['state']>> = {
  IN_PROGRESS: 'running',
  COMPLETED: 'done',
  FAILED: 'failed',
};

/** How a repair stands that was begun since Cassandra started. */
export function looksAt(number: number): Question<RepairState> {
  const answer = z
    .array(z.string())
    .nullable()
    .transform((found): RepairState => {
      const [state = '', said = ''] = found ?? [];
      return { state: STATES[state] ?? 'unknown', said };
    });
  return executes(SERVICE, { operation: 'getParentRepairStatus', parameters: [number] }, answer);
}

/** In ms. Repairs are numbered anew after each start. */
export const javaStart = reads('java.lang:type=Runtime', { StartTime: count });

/** What Cassandra says of the rounds that it does by its own schedule. */
export const scheduledRound = [
  javaStart,
  reads(`${FULL_METRICS},name=RepairsInProgress`, { Value: count }),
  reads(`${FULL_METRICS},name=FailedTokenRangesCount`, { Value: count }),
  reads(`${FULL_METRICS},name=SkippedTokenRangesCount`, { Value: count }),
  reads(`${FULL_METRICS},name=SkippedTablesCount`, { Value: count }),
  reads(`${FULL_METRICS},name=RepairTurnMyTurn`, { Count: count }),
  reads(`${FULL_METRICS},name=RepairTurnMyTurnDueToPriority`, { Count: count }),
  reads(`${FULL_METRICS},name=RepairTurnMyTurnForceRepair`, { Count: count }),
] as const;

/** Who has a part of the ring, and what is in it. */
export const ringParts = reads(SERVICE, {
  EndpointToHostId: z.record(z.string(), z.string()),
  Keyspaces: z.array(z.string()),
});
