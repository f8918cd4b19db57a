/** Health checks of a Cassandra node. The node is healthy if all of them pass. */

import type { CassandraNodeConfig } from '../config.ts';
import { ManagementError } from '../management/client.ts';
import type { LocalNodeState } from './node-view.ts';
import type { VolumeState } from './volume.ts';

/** Above this disk usage, Cassandra has no space left for compaction. */
const USED_PERCENT_MAX = 90;

export interface Check {
  /** The name of the check, phrased as the condition that must hold. */
  readonly check: string;
  /** Whether the check passed. */
  readonly well: boolean;
  /** Why the check failed. */
  readonly why?: string;
}

/** A value, or the error that occurred while reading it. */
export type ReadResult<Value> = { readonly value: Value } | { readonly error: unknown };

export interface HealthReadings {
  readonly cassandra: ReadResult<LocalNodeState>;
  readonly volume: ReadResult<VolumeState>;
  /** Names of drifted configuration files. */
  readonly drift: ReadResult<readonly string[]>;
  /** The value is undefined on a host without a secondary network interface for Cassandra. */
  readonly routing: ReadResult<{ readonly problem: string | undefined } | undefined>;
}

/** Reads a value; an error becomes part of the result. */
export async function tryRead<Value>(read: () => Promise<Value>): Promise<ReadResult<Value>> {
  try {
    return { value: await read() };
  } catch (error) {
    return { error };
  }
}

/** The checks, in the order in which they pass while a node starts. */
export function evaluateChecks(
  { cassandra, volume, drift, routing }: HealthReadings,
  config: CassandraNodeConfig,
): readonly Check[] {
  return [
    ...volumeChecks(volume, config),
    ...routingChecks(routing),
    configurationCheck(drift),
    ...cassandraChecks(cassandra),
  ];
}

function volumeChecks(volume: ReadResult<VolumeState>, config: CassandraNodeConfig): Check[] {
  const names = { mounted: 'the volume is mounted and takes writes', room: 'the volume has room' };
  if ('error' in volume) return Object.values(names).map((check) => fail(check, volume.error));
  const { mounted, usedPercent } = volume.value;
  return [
    mounted || config.RING_NODE_VOLUME === 'folder'
      ? pass(names.mounted)
      : fail(names.mounted, `${config.RING_NODE_DATA_FOLDER} is a folder of the machine's own disk`),
    usedPercent <= USED_PERCENT_MAX
      ? pass(names.room)
      : fail(names.room, `${usedPercent} percent are used, allowed: ${USED_PERCENT_MAX}`),
  ];
}

function routingChecks(routing: HealthReadings['routing']): Check[] {
  const check = "the node's traffic uses its own network interface";
  if ('error' in routing) return [fail(check, routing.error)];
  if (routing.value === undefined) return [];
  return [routing.value.problem === undefined ? pass(check) : fail(check, routing.value.problem)];
}

function configurationCheck(drift: ReadResult<readonly string[]>): Check {
  const check = 'the configuration is as rendered';
  if ('error' in drift) return fail(check, drift.error);
  return drift.value.length === 0 ? pass(check) : fail(check, `changed: ${drift.value.join(', ')}`);
}

function cassandraChecks(cassandra: ReadResult<LocalNodeState>): Check[] {
  const names = {
    answers: 'Cassandra answers',
    normal: 'its operation mode is NORMAL',
    joined: 'it has joined the ring',
    gossip: 'it gossips',
    clients: 'it takes clients',
  };
  if ('error' in cassandra) {
    const { answers, ...dependentChecks } = names;
    return [
      fail(answers, cassandra.error),
      ...Object.values(dependentChecks).map((check) => fail(check, 'not known: Cassandra does not answer')),
    ];
  }
  const { OperationMode, Joined, GossipRunning, NativeTransportRunning } = cassandra.value;
  return [
    pass(names.answers),
    OperationMode === 'NORMAL' ? pass(names.normal) : fail(names.normal, `it is ${OperationMode}`),
    Joined ? pass(names.joined) : fail(names.joined, 'it has not'),
    GossipRunning ? pass(names.gossip) : fail(names.gossip, 'gossip is off'),
    NativeTransportRunning ? pass(names.clients) : fail(names.clients, 'native transport is off'),
  ];
}

function pass(check: string): Check {
  return { check, well: true };
}

function fail(check: string, why: unknown): Check {
  return { check, well: false, why: describeReadError(why) };
}

/** Formats an error for display. */
export function describeReadError(error: unknown): string {
  if (error instanceof ManagementError && error.code === 'REFUSED') return `it may still start: ${error.message}`;
  return error instanceof Error ? error.message : String(error);
}
