/** Builds Cassandra's JVM argument file (`java @FILE`): memory, modules, agents, class path and main class. */

import { pathToFileURL } from 'node:url';
import type { CassandraNodeDescription, CassandraNodeSizing } from './description.ts';
import type { JoinMode } from './joining.ts';
import { MANAGEMENT_ACCESS_FILE } from './management-access.ts';

/** Jar files of the Java agents. */
const JAMM = 'jamm-0.4.0.jar';
const JOLOKIA = 'jolokia-agent-jvm-2.2.9-javaagent.jar';
/** Enough for the sidecar's two connections, an operator's command, and the long operations that are still running. */
const JOLOKIA_THREADS = 8;
const MAIN_CLASS = 'org.apache.cassandra.service.CassandraDaemon';
/** The JVM's hosts file, in the configuration directory. */
export const HOSTS_FILE = 'hosts';

/** Internal JDK packages that Cassandra and its libraries use, from its `jvm17-server.options`. */
const EXPORTS = [
  'java.base/jdk.internal.misc',
  'java.base/jdk.internal.ref',
  'java.base/sun.nio.ch',
  'java.management.rmi/com.sun.jmx.remote.internal.rmi',
  'java.rmi/sun.rmi.registry',
  'java.rmi/sun.rmi.server',
  'java.sql/java.sql',
  'java.base/java.lang.ref',
  'jdk.unsupported/sun.misc',
  'jdk.attach/sun.tools.attach',
];
const OPENS = [
  'java.base/java.lang.module',
  'java.base/jdk.internal.loader',
  'java.base/jdk.internal.ref',
  'java.base/jdk.internal.reflect',
  'java.base/jdk.internal.math',
  'java.base/jdk.internal.module',
  'java.base/jdk.internal.util.jar',
  'java.base/sun.nio.ch',
  'java.base/java.io',
  'java.base/java.lang',
  'java.base/java.lang.reflect',
  'java.base/java.util',
  'java.base/java.nio',
  'java.base/java.util.concurrent',
  'java.base/java.util.concurrent.atomic',
  'java.base/java.net',
  'jdk.management/com.sun.management.internal',
  'java.rmi/sun.rmi.transport.tcp',
];

/** @returns the file contents, one argument per line. */
export function javaArguments(description: CassandraNodeDescription): string {
  const {
    sizing,
    libraryFolder,
    configurationFolder,
    dataFolder,
    ports,
    managementAddress,
    address,
    joins: joinMode,
  } = description;
  const accessPolicyUrl = pathToFileURL(`${configurationFolder}/${MANAGEMENT_ACCESS_FILE}`);
  const jolokiaOptions = [
    `port=${ports.management}`,
    `host=${managementAddress}`,
    'discoveryEnabled=false',
    `policyLocation=${accessPolicyUrl}`,
    // Jolokia's default is one thread. A decommission, a removal or a cleanup occupies its thread until it ends, which
    // can take hours, and the node would fail its health checks meanwhile.
    'executor=fixed',
    `threadNr=${JOLOKIA_THREADS}`,
  ].join(',');
  const lines = [
    ...memoryArguments(sizing),
    // Enable assertions, as Cassandra's default options do, so that a request fails fast on invalid state.
    '-ea',
    '-da:net.openhft...',
    '-Xss256k',
    '-XX:+PerfDisableSharedMem',
    // A heap dump would write private keys to disk. Exit instead, and let systemd restart the JVM.
    '-XX:-HeapDumpOnOutOfMemoryError',
    '-XX:+ExitOnOutOfMemoryError',
    '-Djava.net.preferIPv4Stack=true',
    '-Dio.netty.tryReflectionSetAccessible=true',
    '-Dio.netty.allocator.useCacheForAllThreads=true',
    '-Dio.netty.allocator.maxOrder=11',
    '-Djdk.attach.allowAttachSelf=true',
    `-Dcassandra.config=${pathToFileURL(`${configurationFolder}/cassandra.yaml`)}`,
    `-Dcassandra-rackdc.properties=${pathToFileURL(`${configurationFolder}/cassandra-rackdc.properties`)}`,
    `-Dcassandra.storagedir=${dataFolder}`,
    `-Dlogback.configurationFile=${configurationFolder}/logback.xml`,
    // The Caffeine cache library logs failed refreshes through java.util.logging. Use a one-line format, because the
    // default format includes an unredacted stack trace.
    '-Djava.util.logging.SimpleFormatter.format=%1$tFT%1$tT.%1$tL%1$tz %4$s [%3$s] %5$s%n',
    // Without this flag, Cassandra closes its standard output once it has started.
    ...(description.logFolder === undefined ? ['-Dcassandra-foreground=yes'] : []),
    // Use a hosts file instead of DNS. Nodes are addressed by IP, and an unresponsive DNS resolver would block queries
    // of `system_views.gossip_info`.
    `-Djdk.net.hosts.file=${configurationFolder}/${HOSTS_FILE}`,
    // The repair schedule is in cassandra.yaml. This flag adds a column to the schema tables, so every node must have
    // it.
    '-Dcassandra.autorepair.enable=true',
    // Before a topology change, Cassandra runs a Paxos repair for every table and range concurrently. That is about
    // 2,000 repairs, which overload the nodes and time out. Skip the keyspace `picl`, which does not need them: its
    // LWTs are acknowledged only after their quorum has committed the row, so normal streaming transfers the row.
    '-Dcassandra.skip_paxos_repair_on_topology_change_keyspaces=picl',
    // Raise the timeout of the 500 Paxos repairs that remain. Each flushes a file on every node, and the repair of an
    // unfinished LWT waits behind those flushes. On slow disks, every attempt would exceed the default of one minute,
    // and the node would never join. The value must stay below five minutes, after which Cassandra considers a repair
    // hung.
    '-Dcassandra.paxos_repair_retry_timeout_millis=280000',
    // JMX for nodetool, on the loopback address only.
    `-Dcassandra.jmx.local.port=${ports.jmx}`,
    ...(sizing.quickStart ? QUICK_START : []),
    ...joinArguments(joinMode, address),
    `-javaagent:${libraryFolder}/${JAMM}`,
    `-javaagent:${libraryFolder}/${JOLOKIA}=${jolokiaOptions}`,
    ...EXPORTS.map((name) => `--add-exports=${name}=ALL-UNNAMED`),
    ...OPENS.map((name) => `--add-opens=${name}=ALL-UNNAMED`),
    `--class-path=${configurationFolder}:${libraryFolder}/*`,
    MAIN_CLASS,
  ];
  return `${lines.map(quoted).join('\n')}\n`;
}

/**
 * The keyspaces and tables whose commit log is replayed after a full-cluster restore. The restore deletes
 * `system_auth.role_permissions` to keep services out, and a replay must not bring those rows back. Cassandra supports
 * only an allowlist, so this lists everything else, except traces.
 */
const REPLAY_WITHOUT_PERMISSIONS = [
  'picl',
  'picl_claims',
  'system',
  'system_schema',
  'system_distributed',
  ...['roles', 'role_members', 'network_permissions'].map((table) => `system_auth.${table}`),
];

const START_WITHOUT_JOINING = [
  // Peers do not query a node that has not joined. Clients are disabled too, because as a coordinator the node would
  // count its own stale data toward a quorum.
  '-Dcassandra.join_ring=false',
  '-Dcassandra.start_native_transport=false',
  // Skip Cassandra's check for an address collision, because a restored node cannot reach its peers during startup.
  // `ring restore` checks the host ID instead.
  '-Dcassandra.allow_unsafe_join=true',
];

function joinArguments(joinMode: JoinMode | undefined, address: string): readonly string[] {
  // Cassandra ignores this option once the node has joined.
  if (joinMode === 'replace') return [`-Dcassandra.replace_address_first_boot=${address}`];
  if (joinMode === 'restore-node') return START_WITHOUT_JOINING;
  if (joinMode === 'restore-ring') return [`-Dcassandra.replayList=${REPLAY_WITHOUT_PERMISSIONS.join(',')}`];
  return [];
}

/** JVM options that speed up startup, for test clusters and single nodes with little data. */
export const QUICK_START = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UnlockDiagnosticVMOptions',
  '-XX:-BytecodeVerificationRemote',
  '-da',
  // Starts without waiting for gossip to settle.
  '-Dcassandra.skip_wait_for_gossip_to_settle=0',
  '-Dcassandra.superuser_setup_delay_ms=500',
  '-Dcassandra.ring_delay_ms=10000',
  // For this long after startup, a node pulls a missed schema change immediately instead of after a minute. The value
  // exceeds the lifetime of a test cluster.
  '-Dcassandra.migration_delay_ms=2000000000',
  // Measure the memtable row overhead at startup with 1,000 rows instead of 100,000.
  '-Dcassandra.memtable_row_overhead_computation_step=1000',
  // Update the approximate clock 50 times per second instead of 500.
  '-Dcassandra.approximate_time_precision_ms=20',
  // The minimum bcrypt cost is enough, because role passwords are long and random.
  '-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4',
];

function memoryArguments({ heapMiB, directMemoryMiB, garbageCollector, quickStart }: CassandraNodeSizing): string[] {
  const sizes = [`-Xms${heapMiB}M`, `-Xmx${heapMiB}M`, `-XX:MaxDirectMemorySize=${directMemoryMiB}M`];
  if (garbageCollector === 'serial') return [...sizes, '-XX:+UseSerialGC'];
  return [
    ...sizes,
    '-XX:+UseG1GC',
    '-XX:+ParallelRefProcEnabled',
    '-XX:MaxTenuringThreshold=1',
    '-XX:G1HeapRegionSize=16M',
    // Well below the request timeouts.
    '-XX:MaxGCPauseMillis=300',
    '-XX:InitiatingHeapOccupancyPercent=70',
    // Touch the entire heap at startup, so that a memory shortage shows immediately.
    ...(quickStart ? [] : ['-XX:+AlwaysPreTouch']),
  ];
}

/** Quotes an argument for a Java argument file, escaping quotes and backslashes. */
function quoted(argument: string): string {
  return /[\s"'#\\]/.test(argument) ? `"${argument.replace(/[\\"]/g, '\\$&')}"` : argument;
}
