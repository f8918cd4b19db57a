/** The `cassandra.yaml` settings that this project sets, with reasons. All others use Cassandra's defaults. */

import type { CassandraNodeDescription } from './description.ts';
import { streamsFirst } from './joining.ts';
import type { YamlMap, YamlSection } from './yaml.ts';

/** Certificate file names, relative to the configuration directory. */
export const PEM_FILES = {
  internode: 'internode.pem',
  internodeAuthorities: 'internode-authorities.pem',
  clients: 'clients.pem',
  clientsAuthorities: 'clients-authorities.pem',
} as const;

/**
 * Server-side request timeout. It is shorter than the driver's 2,000 ms, because a server-side timeout reports how many
 * replicas responded, while a client-side timeout gives no information.
 */
const REQUEST_TIMEOUT_MS = 1500;
/**
 * How long a contended LWT retries. This allows several attempts of 150 ms (two cross-region round trips), and leaves
 * the client time to read which write won.
 */
const CONTENTION_TIMEOUT_MS = 1000;
/** The timeout of the driver in our services. */
const CLIENT_TIMEOUT_MS = 2000;
/** A request that was queued for longer would not finish before the client times out. */
const QUEUE_TIMEOUT_MS = 1000;
/**
 * Limits on how far a write timestamp may be in the future. Clients set these timestamps, so a write from a client
 * whose clock is hours ahead would override all other writes for hours.
 */
const TIMESTAMP_AHEAD_WARN = '1m';
const TIMESTAMP_AHEAD_MAX = '1h';

/** Interval from the end of one repair of a node to the start of the next. */
const REPAIR_INTERVAL = '3d';

/** @returns all settings, in the order of the file. */
export function cassandraSettings(description: CassandraNodeDescription): readonly YamlSection[] {
  return [
    membershipSettings(description),
    storage(description),
    encryption(description),
    access(description),
    timeouts(),
    transport(description),
    concurrency(description),
    hintedHandoff(description),
    repairs(description),
    conditionalWrites(),
    guardrails(),
  ];
}

function membershipSettings({
  cluster,
  address,
  seeds,
  ports,
  tokens,
  joins: joinMode,
}: CassandraNodeDescription): YamlSection {
  // Seeds never bootstrap, so a seed that must stream is removed from its own seed list for this start.
  const seedList = streamsFirst(joinMode) ? seeds.filter((seed) => seed !== address) : seeds;
  const tokenSettings: YamlMap =
    'given' in tokens
      ? { num_tokens: tokens.given.length, initial_token: tokens.given.join(',') }
      : { num_tokens: tokens.count, allocate_tokens_for_local_replication_factor: tokens.replicationFactor };
  return {
    comment: 'Cluster membership. The data center and rack are set in cassandra-rackdc.properties.',
    settings: {
      cluster_name: cluster,
      ...tokenSettings,
      // Only an empty node that joins an existing cluster has to stream.
      auto_bootstrap: streamsFirst(joinMode),
      listen_address: address,
      rpc_address: address,
      storage_port: ports.storage,
      native_transport_port: ports.cql,
      seed_provider: [
        { class_name: 'org.apache.cassandra.locator.SimpleSeedProvider', parameters: [{ seeds: seedList.join(',') }] },
      ],
      endpoint_snitch: 'GossipingPropertyFileSnitch',
      partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner',
      // The cluster has never run an older Cassandra version.
      storage_compatibility_mode: 'NONE',
      internode_compression: 'dc',
      // An LWT makes two cross-region round trips, so Nagle's algorithm must not delay packets.
      inter_dc_tcp_nodelay: true,
    },
  };
}

function storage({ dataFolder, sizing }: CassandraNodeDescription): YamlSection {
  return {
    comment: 'Storage. Cassandra exits on a disk failure.',
    settings: {
      data_file_directories: [`${dataFolder}/data`],
      commitlog_directory: `${dataFolder}/commitlog`,
      hints_directory: `${dataFolder}/hints`,
      saved_caches_directory: `${dataFolder}/saved_caches`,
      cdc_raw_directory: `${dataFolder}/cdc_raw`,
      disk_failure_policy: 'die',
      commit_failure_policy: 'die',
      // A Paxos promise must survive a crash, so it is synced before it is sent. The other modes lose acknowledged
      // writes since the last sync marker, even if only the process is killed.
      commitlog_sync: 'batch',
      ...(sizing.quickStart
        ? { auto_snapshot: false }
        : // A table dropped by mistake can be restored for a month.
          { auto_snapshot: true, auto_snapshot_ttl: '30d' }),
    },
  };
}

function encryption({ configurationFolder: folder }: CassandraNodeDescription): YamlSection {
  const contextFactory = { class_name: 'org.apache.cassandra.security.PEMBasedSslContextFactory' };
  return {
    comment: 'TLS is required for internode and client traffic, with a separate CA for each.',
    settings: {
      server_encryption_options: {
        internode_encryption: 'all',
        optional: false,
        legacy_ssl_storage_port_enabled: false,
        ssl_context_factory: contextFactory,
        keystore: `${folder}/${PEM_FILES.internode}`,
        truststore: `${folder}/${PEM_FILES.internodeAuthorities}`,
        require_client_auth: true,
        // A peer's certificate must match its IP address.
        require_endpoint_verification: true,
        accepted_protocols: ['TLSv1.3'],
      },
      client_encryption_options: {
        enabled: true,
        optional: false,
        ssl_context_factory: contextFactory,
        keystore: `${folder}/${PEM_FILES.clients}`,
        truststore: `${folder}/${PEM_FILES.clientsAuthorities}`,
        // Clients authenticate by password.
        require_client_auth: false,
        accepted_protocols: ['TLSv1.3', 'TLSv1.2'],
      },
    },
  };
}

function access({ sizing: { quickStart } }: CassandraNodeDescription): YamlSection {
  // Each cache entry is refreshed with a quorum read. Permissions have one entry per role and table, so a 2 s interval
  // would load a small cluster more than its clients do. A failed refresh is retried once before the entry expires.
  const intervals = { permissions: quickStart ? '8s' : '4s', roles: '2s', credentials: '2s' };
  const caches = Object.entries(intervals).flatMap(([cache, interval]) => [
    [`${cache}_validity`, '10s'] as const,
    [`${cache}_update_interval`, interval] as const,
    [`${cache}_cache_active_update`, true] as const,
  ]);
  return {
    comment: 'Authentication and authorization. A login reads only from the local data center.',
    settings: {
      authenticator: { class_name: 'org.apache.cassandra.auth.PasswordAuthenticator' },
      authorizer: { class_name: 'org.apache.cassandra.auth.CassandraAuthorizer' },
      role_manager: { class_name: 'org.apache.cassandra.auth.CassandraRoleManager' },
      network_authorizer: { class_name: 'org.apache.cassandra.auth.CassandraNetworkAuthorizer' },
      auth_read_consistency_level: 'LOCAL_QUORUM',
      auth_write_consistency_level: 'EACH_QUORUM',
      // Refresh the caches in the background, so that requests do not wait for them.
      ...Object.fromEntries(caches),
    },
  };
}

function timeouts(): YamlSection {
  const requestMs = `${REQUEST_TIMEOUT_MS}ms`;
  return {
    comment: `Requests time out on the server before the client timeout of ${CLIENT_TIMEOUT_MS} ms.`,
    settings: {
      read_request_timeout: requestMs,
      range_request_timeout: requestMs,
      write_request_timeout: requestMs,
      counter_write_request_timeout: requestMs,
      cas_contention_timeout: `${CONTENTION_TIMEOUT_MS}ms`,
      // Disable the slow query log, which would contain partition keys.
      slow_query_log_timeout: '0ms',
    },
  };
}

function transport({ sizing: { processors } }: CassandraNodeDescription): YamlSection {
  return {
    comment: 'Client connections. Requests that cannot be served in time fail with an overload error.',
    settings: {
      native_transport_max_concurrent_connections: 1024,
      native_transport_max_concurrent_connections_per_ip: 128,
      // Drivers send a heartbeat every 5 s, so a connection idle for so long is dead.
      native_transport_idle_timeout: '300000ms',
      native_transport_max_threads: 64 * processors,
      // Start a request's timeout when it is queued. Under overload, the request then fails without executing, and the
      // client learns that nothing was written.
      // A rate limit or queue-age limit would not achieve this. Our driver does not opt in to overload errors, so
      // Cassandra would apply backpressure, and clients would time out with an unknown outcome.
      cql_start_time: 'QUEUE',
      native_transport_timeout: `${QUEUE_TIMEOUT_MS}ms`,
    },
  };
}

function concurrency({ sizing: { processors } }: CassandraNodeDescription): YamlSection {
  return {
    comment: 'Concurrency. An LWT occupies a write thread until it finishes, so there are twice the usual number.',
    settings: {
      concurrent_reads: 16 * processors,
      concurrent_writes: 16 * processors,
      concurrent_counter_writes: processors,
      concurrent_compactors: Math.max(1, Math.floor(processors / 2)),
      // Half the throughput of the smallest volume.
      compaction_throughput: '64MiB/s',
      stream_throughput_outbound: '24MiB/s',
      inter_dc_stream_throughput_outbound: '24MiB/s',
    },
  };
}

function hintedHandoff({ hintWindowMs, sizing: { quickStart } }: CassandraNodeDescription): YamlSection {
  return {
    comment: 'Hinted handoff. A node that is down for longer than the hint window needs a repair.',
    settings: {
      // Mark a node down after 12 s, Cassandra's minimum, instead of 20 s. Loopback connections lose no packets.
      ...(quickStart ? { phi_convict_threshold: 5 } : {}),
      hinted_handoff_enabled: true,
      max_hint_window: `${hintWindowMs}ms`,
      // Measure the hint window from when the peer went down, even across restarts of this node.
      hint_window_persistent_enabled: true,
      max_hints_size_per_host: quickStart ? '256MiB' : '4GiB',
      hints_flush_period: '1000ms',
      // Cassandra divides this by the number of peers. With six, each sends 1.3 MiB/s and replays a full hint store in
      // 51 minutes.
      hinted_handoff_throttle: '8192KiB',
      max_hints_delivery_threads: 6,
    },
  };
}

/**
 * Each node repairs its primary ranges three times within the ten-day tombstone grace period. A round fails while a
 * node is down, and the next round retries the failed ranges.
 */
function repairs({ sizing: { quickStart } }: CassandraNodeDescription): YamlSection {
  return {
    comment: 'Scheduled full repairs.',
    settings: {
      auto_repair: {
        enabled: true,
        // Tests trigger repairs explicitly, because most of them need missing rows to stay missing.
        ...(quickStart ? { repair_check_interval: '5s', repair_task_min_duration: '0s' } : {}),
        repair_type_overrides: {
          full: {
            enabled: !quickStart,
            min_repair_interval: REPAIR_INTERVAL,
            ...(quickStart ? { initial_scheduler_delay: '0s' } : {}),
            // Repair one node and one range at a time, to limit the impact on clients.
            parallel_repair_count: 1,
            parallel_repair_percentage: 0,
            number_of_repair_threads: 1,
          },
        },
      },
    },
  };
}

function conditionalWrites(): YamlSection {
  return {
    comment: 'Lightweight transactions. Paxos v2 needs two round trips.',
    settings: {
      paxos_variant: 'v2',
      // Paxos state expires after the ten-day grace period. The daily Paxos repair commits it to a quorum before then.
      // With `repaired`, the state would grow while repairs fail, and there is no way back to `legacy`.
      paxos_state_purging: 'legacy',
    },
  };
}

function guardrails(): YamlSection {
  return {
    comment: 'Guardrails against operations that would harm the cluster. Superusers are exempt.',
    settings: {
      user_timestamps_enabled: true,
      maximum_timestamp_warn_threshold: TIMESTAMP_AHEAD_WARN,
      maximum_timestamp_fail_threshold: TIMESTAMP_AHEAD_MAX,
      drop_keyspace_enabled: false,
      drop_truncate_table_enabled: false,
      drop_compact_storage_enabled: false,
      simplestrategy_enabled: false,
      allow_filtering_enabled: false,
      secondary_indexes_enabled: false,
      materialized_views_enabled: false,
      sasi_indexes_enabled: false,
      user_defined_functions_enabled: false,
      batch_size_warn_threshold: '5KiB',
      batch_size_fail_threshold: '20KiB',
      unlogged_batch_across_partitions_warn_threshold: 1,
      column_value_size_warn_threshold: '256KiB',
      column_value_size_fail_threshold: '1MiB',
      // There is no disk usage guardrail. In a small cluster every node replicates every row, so one full node, even if
      // it is down, would make all regions reject non-LWT writes. Without the guardrail, the full node exits and the
      // others still form a quorum.
    },
  };
}
