/** Describes a Cassandra node: every input to its configuration files except the secrets. */

import type { CassandraNodeConfig } from '../config.ts';
import type { JoinMode } from './joining.ts';
import { seedTokens, TOKENS_PER_NODE } from './tokens.ts';

export interface CassandraNodeDescription {
  readonly name: string;
  readonly address: string;
  readonly cluster: string;
  /** A node's data center and rack never change. */
  readonly dataCentre: string;
  readonly rack: string;
  /** The same on every node. */
  readonly seeds: readonly string[];
  /** Directory for SSTables, the commit log, hints and caches. */
  readonly dataFolder: string;
  /** Directory for the generated files. It must not be shared with another node. */
  readonly configurationFolder: string;
  /** Directory with the jars of Cassandra and its Java agents. */
  readonly libraryFolder: string;
  /** Directory for log files. Logback expands variables in it. @default - log to standard output only */
  readonly logFolder?: string;
  readonly ports: { readonly cql: number; readonly storage: number; readonly management: number; readonly jmx: number };
  /** Jolokia's listen address. Deployed nodes use the loopback address, because Jolokia has no authentication. */
  readonly managementAddress: string;
  readonly tokens: TokenAssignment;
  /** How the node joins the cluster at this start. @default - the node is already a member, or the cluster is new */
  readonly joins?: JoinMode;
  readonly sizing: CassandraNodeSizing;
  /** How long hints are stored for a node that is down. */
  readonly hintWindowMs: number;
}

/** How a node gets its tokens. */
type TokenAssignment =
  /**
   * Cassandra allocates `count` tokens at the first start, balancing the data center. No other node may start at the
   * same time.
   */
  | { readonly count: number; readonly replicationFactor: number }
  /** Fixed tokens, as decimal strings from -2^63 to 2^63 - 1. */
  | { readonly given: readonly string[] };

export interface CassandraNodeSizing {
  readonly processors: number;
  readonly heapMiB: number;
  readonly directMemoryMiB: number;
  readonly garbageCollector: 'g1' | 'serial';
  /** For test and demo clusters. Faster, but a power failure loses the last few seconds of writes. */
  readonly quickStart: boolean;
}

/** Sizing for nodes that share a host. Seven fit on two CPUs and 8 GiB. */
export const SMALL_SIZING: CassandraNodeSizing = {
  processors: 2,
  heapMiB: 320,
  directMemoryMiB: 128,
  garbageCollector: 'serial',
  quickStart: true,
};

interface InstanceSize {
  readonly memoryMiB: number;
  readonly processors: number;
}

const HEAP_MIB_MAX = 8192;
const HEAP_MIB_MIN = 1024;
/**
 * The heap size is rounded down to a multiple of this, so that it does not change when a new kernel leaves slightly
 * less memory.
 */
const HEAP_MIB_STEP = 256;
/** How long peers store hints for a node that is down. */
export const HINT_WINDOW_MS = 10_800_000;
const LOOPBACK = '127.0.0.1';
/**
 * Logback expands this variable at runtime. It cannot be expanded here, because systemd sets it for Cassandra but not
 * for `configuration correct`.
 */
const LOGS_FOLDER = `\${LOGS_DIRECTORY}`;

interface DescribeOptions extends InstanceSize {
  readonly joins?: JoinMode | undefined;
}

/**
 * Describes a deployed node.
 * The heap is half the instance's memory, rounded down to 256 MiB. It is capped at 8 GiB, above which GC pauses grow
 * and the page cache makes better use of the memory. Direct memory is limited to half the heap size.
 * @throws RangeError if the instance is too small for a 1 GiB heap.
 */
export function describeNode(
  config: CassandraNodeConfig,
  { memoryMiB, processors, joins }: DescribeOptions,
): CassandraNodeDescription {
  const halfMemoryMiB = Math.floor(memoryMiB / 2 / HEAP_MIB_STEP) * HEAP_MIB_STEP;
  const heapMiB = Math.min(HEAP_MIB_MAX, halfMemoryMiB);
  if (heapMiB < HEAP_MIB_MIN)
    throw new RangeError(`a Cassandra node needs at least ${2 * HEAP_MIB_MIN} MiB of memory, got ${memoryMiB}`);
  return {
    name: config.RING_NODE_NAME,
    address: config.RING_NODE_ADDRESS,
    cluster: config.RING_NODE_CLUSTER,
    dataCentre: config.RING_NODE_DATA_CENTRE,
    rack: config.RING_NODE_RACK,
    seeds: config.RING_NODE_SEEDS,
    dataFolder: config.RING_NODE_DATA_FOLDER,
    configurationFolder: config.RING_NODE_CONFIGURATION_FOLDER,
    libraryFolder: config.RING_NODE_LIBRARY_FOLDER,
    logFolder: LOGS_FOLDER,
    ports: {
      cql: config.RING_NODE_CQL_PORT,
      storage: config.RING_NODE_STORAGE_PORT,
      management: config.RING_NODE_MANAGEMENT_PORT,
      jmx: config.RING_NODE_JMX_PORT,
    },
    managementAddress: LOOPBACK,
    tokens: chooseTokens(config, joins),
    ...(joins === undefined ? {} : { joins }),
    sizing: {
      processors,
      heapMiB,
      directMemoryMiB: Math.floor(heapMiB / 2),
      garbageCollector: 'g1',
      quickStart: false,
    },
    hintWindowMs: HINT_WINDOW_MS,
  };
}

function chooseTokens(config: CassandraNodeConfig, joins: JoinMode | undefined): TokenAssignment {
  const replicationFactor = config.RING_NODE_REPLICATION_FACTOR;
  // Fixed seed tokens are only for a cluster's initial nodes. A node added later allocates tokens to even out the load.
  if (joins === 'bootstrap') return { count: TOKENS_PER_NODE, replicationFactor };
  const seedIndex = config.RING_NODE_SEEDS.indexOf(config.RING_NODE_ADDRESS);
  return seedIndex < 0
    ? { count: TOKENS_PER_NODE, replicationFactor }
    : { given: seedTokens(seedIndex, replicationFactor) };
}
