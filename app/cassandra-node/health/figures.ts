/** Collects a node's metrics from Cassandra, the data volume and the host. */

import { loadavg } from 'node:os';
import * as z from 'zod';
import { type ManagementClient, reads } from '../management/client.ts';
import type { RepairFigures } from '../repair/records.ts';
import { type CertificateEnds, daysLeft } from './certificates.ts';
import { type Found, reason } from './checks.ts';
import type { ClockOffset } from './clock.ts';
import { gossip, type NodeStates, nodeStates, ownState, schemaVersions } from './node-view.ts';
import { type CountsByNode, type DelaysByDataCentre, readHintsNotKept, readMessageDelays } from './others.ts';
import type { VolumeState } from './volume.ts';

const count = z.number().int().nonnegative();
const metric = (name: string) => `org.apache.cassandra.metrics:${name}`;

const hints = reads('org.apache.cassandra.db:type=StorageProxy', { HintsInProgress: count, TotalHints: count });
const pendingCompactions = reads(metric('type=Compaction,name=PendingTasks'), { Value: count });
const droppedMutations = reads(metric('type=DroppedMessage,scope=MUTATION_REQ,name=Dropped'), { Count: count });
const load = reads(metric('type=Storage,name=Load'), { Count: count });
const memory = reads('java.lang:type=Memory', { HeapMemoryUsage: z.object({ used: count, max: count }) });

interface CassandraFigures {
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
export async function readCassandraFigures(management: ManagementClient): Promise<CassandraFigures> {
  const [answers, notKept, messageMs] = await Promise.all([
    management.ask(ownState, gossip, hints, pendingCompactions, droppedMutations, load, memory),
    readHintsNotKept(management),
    readMessageDelays(management),
  ]);
  const [
    own,
    { AllEndpointStates: gossiped },
    hinted,
    compactions,
    dropped,
    { Count: loadBytes },
    { HeapMemoryUsage },
  ] = answers;
  return {
    operationMode: own.OperationMode,
    nodes: nodeStates(own, gossiped),
    schemaVersions: Object.keys(schemaVersions(own, gossiped)).length,
    pendingCompactions: compactions.Value,
    droppedMutations: dropped.Count,
    hints: { inProgress: hinted.HintsInProgress, total: hinted.TotalHints, notKept },
    messageMs,
    loadBytes,
    heap: { usedBytes: HeapMemoryUsage.used, maxBytes: HeapMemoryUsage.max },
  };
}

/** A metric is null if it could not be read, and `unknown` then holds the reason. */
export interface Figures {
  readonly node: string;
  readonly dataCentre: string;
  readonly cassandra: CassandraFigures | null;
  readonly volume: VolumeState | null;
  /** Size of the hints stored for nodes that are down. */
  readonly storedHintBytes: number | null;
  /** Full days until the first of the node's certificates expires. */
  readonly certificateDays: number | null;
  readonly certificateEnds: CertificateEnds | null;
  /** When the node last repaired its primary ranges. */
  readonly repairs: RepairFigures | null;
  readonly clockOffsetMs: number | null;
  /** One-minute load average. */
  readonly machineLoad: number;
  readonly unknown: Readonly<Record<string, string>>;
}

interface FoundFigures {
  readonly cassandra: Found<CassandraFigures>;
  readonly volume: Found<VolumeState>;
  readonly storedHintBytes: Found<number>;
  readonly certificateEnds: Found<CertificateEnds>;
  readonly repairs: Found<RepairFigures>;
  readonly clock: ClockOffset;
}

/** Combines the metrics that were read with the errors of those that were not. */
export function figuresOf(
  node: { readonly name: string; readonly dataCentre: string; readonly now: number },
  { cassandra, volume, storedHintBytes, certificateEnds, repairs, clock }: FoundFigures,
): Figures {
  const unknown: Record<string, string> = {};
  const given = <Value>(name: string, found: Found<Value>): Value | null => {
    if ('value' in found) return found.value;
    unknown[name] = reason(found.error);
    return null;
  };
  const ends = given('certificateEnds', certificateEnds);
  if ('why' in clock) unknown['clockOffsetMs'] = clock.why;
  return {
    node: node.name,
    dataCentre: node.dataCentre,
    cassandra: given('cassandra', cassandra),
    volume: given('volume', volume),
    storedHintBytes: given('storedHintBytes', storedHintBytes),
    certificateDays: ends === null ? null : daysLeft(ends, node.now),
    certificateEnds: ends,
    repairs: given('repairs', repairs),
    clockOffsetMs: clock.offsetMs,
    machineLoad: Math.round((loadavg()[0] ?? 0) * 100) / 100,
    unknown,
  };
}
