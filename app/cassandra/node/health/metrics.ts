/** Collects a node's metrics from Cassandra, the data volume and the host. */

import { loadavg } from 'node:os';
import * as z from 'zod';
import { jmxRead, type ManagementClient } from '../management/client.ts';
import type { RepairMetrics } from '../repair/records.ts';
import { type CertificateExpiries, daysLeft } from './certificates.ts';
import { describeReadError, type ReadResult } from './checks.ts';
import type { ClockOffset } from './clock.ts';
import { gossipRequest, localStateRequest, type NodeStates, nodeStates, schemaVersions } from './node-view.ts';
import { type CountsByNode, type DelaysByDataCentre, readDroppedHints, readMessageDelays } from './peer-metrics.ts';
import type { VolumeState } from './volume.ts';

const count = z.number().int().nonnegative();
const metric = (name: string) => `org.apache.cassandra.metrics:${name}`;

const hints = jmxRead('org.apache.cassandra.db:type=StorageProxy', { HintsInProgress: count, TotalHints: count });
const pendingCompactions = jmxRead(metric('type=Compaction,name=PendingTasks'), { Value: count });
const droppedMutations = jmxRead(metric('type=DroppedMessage,scope=MUTATION_REQ,name=Dropped'), { Count: count });
const load = jmxRead(metric('type=Storage,name=Load'), { Count: count });
const memory = jmxRead('java.lang:type=Memory', { HeapMemoryUsage: z.object({ used: count, max: count }) });

interface CassandraMetrics {
  readonly operationMode: string;
  readonly nodes: NodeStates;
  readonly schemaVersions: number;
  readonly pendingCompactions: number;
  /** Since Cassandra started. */
  readonly droppedMutations: number;
  /** Hints in flight, total hints since Cassandra started, and dropped hints by target node. */
  readonly hints: { readonly inProgress: number; readonly total: number; readonly notKept: CountsByNode };
  /** Internode message latency, by source data center. */
  readonly messageMs: DelaysByDataCentre;
  /** Size of the node's data on disk. */
  readonly loadBytes: number;
  readonly heap: { readonly usedBytes: number; readonly maxBytes: number };
}

/** @throws ManagementError */
export async function readCassandraMetrics(management: ManagementClient): Promise<CassandraMetrics> {
  const [results, droppedHints, messageMs] = await Promise.all([
    management.request(localStateRequest, gossipRequest, hints, pendingCompactions, droppedMutations, load, memory),
    readDroppedHints(management),
    readMessageDelays(management),
  ]);
  const [
    localState,
    { AllEndpointStates: gossipStates },
    hintCounts,
    compactions,
    dropped,
    { Count: loadBytes },
    { HeapMemoryUsage },
  ] = results;
  return {
    operationMode: localState.OperationMode,
    nodes: nodeStates(localState, gossipStates),
    schemaVersions: Object.keys(schemaVersions(localState, gossipStates)).length,
    pendingCompactions: compactions.Value,
    droppedMutations: dropped.Count,
    hints: { inProgress: hintCounts.HintsInProgress, total: hintCounts.TotalHints, notKept: droppedHints },
    messageMs,
    loadBytes,
    heap: { usedBytes: HeapMemoryUsage.used, maxBytes: HeapMemoryUsage.max },
  };
}

/** A metric is null if it could not be read, and `unknown` then holds the reason. */
export interface NodeMetrics {
  readonly node: string;
  readonly dataCentre: string;
  readonly cassandra: CassandraMetrics | null;
  readonly volume: VolumeState | null;
  /** Size of the hints stored for nodes that are down. */
  readonly storedHintBytes: number | null;
  /** Full days until the first of the node's certificates expires. */
  readonly certificateDays: number | null;
  readonly certificateEnds: CertificateExpiries | null;
  /** When the node last repaired its primary ranges. */
  readonly repairs: RepairMetrics | null;
  readonly clockOffsetMs: number | null;
  /** One-minute load average. */
  readonly machineLoad: number;
  readonly unknown: Readonly<Record<string, string>>;
}

interface MetricReadings {
  readonly cassandra: ReadResult<CassandraMetrics>;
  readonly volume: ReadResult<VolumeState>;
  readonly storedHintBytes: ReadResult<number>;
  readonly certificateEnds: ReadResult<CertificateExpiries>;
  readonly repairs: ReadResult<RepairMetrics>;
  readonly clock: ClockOffset;
}

/** Combines the metrics that were read with the errors of those that were not. */
export function combineMetrics(
  node: { readonly name: string; readonly dataCentre: string; readonly now: number },
  { cassandra, volume, storedHintBytes, certificateEnds, repairs, clock }: MetricReadings,
): NodeMetrics {
  const readErrors: Record<string, string> = {};
  const valueOrNull = <Value>(name: string, result: ReadResult<Value>): Value | null => {
    if ('value' in result) return result.value;
    readErrors[name] = describeReadError(result.error);
    return null;
  };
  const expiries = valueOrNull('certificateEnds', certificateEnds);
  if ('why' in clock) readErrors['clockOffsetMs'] = clock.why;
  return {
    node: node.name,
    dataCentre: node.dataCentre,
    cassandra: valueOrNull('cassandra', cassandra),
    volume: valueOrNull('volume', volume),
    storedHintBytes: valueOrNull('storedHintBytes', storedHintBytes),
    certificateDays: expiries === null ? null : daysLeft(expiries, node.now),
    certificateEnds: expiries,
    repairs: valueOrNull('repairs', repairs),
    clockOffsetMs: clock.offsetMs,
    machineLoad: Math.round((loadavg()[0] ?? 0) * 100) / 100,
    unknown: readErrors,
  };
}
