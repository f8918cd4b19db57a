/** JMX requests that start and monitor the repairs that this node coordinates. */

import * as z from 'zod';
import { type JmxRequest, jmxExec, jmxRead } from '../management/client.ts';

const SERVICE = 'org.apache.cassandra.db:type=StorageService';
const FULL_REPAIR_METRICS = 'org.apache.cassandra.metrics:type=AutoRepair,repairType=full';

const count = z.number().int().nonnegative();

/**
 * - `rows`: a full repair, preceded by a Paxos repair.
 * - `decisions`: only a Paxos repair, which is cheap.
 */
export const REPAIR_KINDS = ['rows', 'decisions'] as const;
export type RepairKind = (typeof REPAIR_KINDS)[number];

export interface RepairRequest {
  readonly keyspace: string;
  readonly what: RepairKind;
  /** `own`: every range that the node replicates. `primary`: its primary ranges, as in `nodetool repair -pr`. */
  readonly ranges: 'own' | 'primary';
  /** Skips replicas that are down. @default false, so the repair fails if one is down */
  readonly withoutAway?: boolean | undefined;
}

/** Starts a repair. The result is the repair number, or 0 if there are no other replicas. */
export function startRepairRequest({ keyspace, what, ranges, withoutAway = false }: RepairRequest): JmxRequest<number> {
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
  return jmxExec(SERVICE, { operation: 'repairAsync', parameters: [keyspace, options] }, count);
}

export interface RepairState {
  /** `unknown`: the repair is still queued, Cassandra has restarted, or the repair finished more than a day ago. */
  readonly state: 'running' | 'done' | 'failed' | 'unknown';
  /** Cassandra's status message. */
  readonly said: string;
}

const STATES: Readonly<Record<string, RepairState['state']>> = {
  IN_PROGRESS: 'running',
  COMPLETED: 'done',
  FAILED: 'failed',
};

/** Reads the state of a repair that was started since Cassandra's last restart. */
export function repairStatusRequest(number: number): JmxRequest<RepairState> {
  const resultSchema = z
    .array(z.string())
    .nullable()
    .transform((status): RepairState => {
      const [state = '', message = ''] = status ?? [];
      return { state: STATES[state] ?? 'unknown', said: message };
    });
  return jmxExec(SERVICE, { operation: 'getParentRepairStatus', parameters: [number] }, resultSchema);
}

/** JVM start time in ms. Repair numbers reset at each start. */
export const jvmStartTimeRequest = jmxRead('java.lang:type=Runtime', { StartTime: count });

/** Metrics of Cassandra's automatic repair rounds. */
export const autoRepairMetricRequests = [
  jvmStartTimeRequest,
  jmxRead(`${FULL_REPAIR_METRICS},name=RepairsInProgress`, { Value: count }),
  jmxRead(`${FULL_REPAIR_METRICS},name=FailedTokenRangesCount`, { Value: count }),
  jmxRead(`${FULL_REPAIR_METRICS},name=SkippedTokenRangesCount`, { Value: count }),
  jmxRead(`${FULL_REPAIR_METRICS},name=SkippedTablesCount`, { Value: count }),
  jmxRead(`${FULL_REPAIR_METRICS},name=RepairTurnMyTurn`, { Count: count }),
  jmxRead(`${FULL_REPAIR_METRICS},name=RepairTurnMyTurnDueToPriority`, { Count: count }),
  jmxRead(`${FULL_REPAIR_METRICS},name=RepairTurnMyTurnForceRepair`, { Count: count }),
] as const;

/** The cluster's members and keyspaces. */
export const membersAndKeyspaces = jmxRead(SERVICE, {
  EndpointToHostId: z.record(z.string(), z.string()),
  Keyspaces: z.array(z.string()),
});
