/** Reads and writes, over JMX, the Cassandra settings that can change at runtime. */

import * as z from 'zod';
import { jmxExec, jmxRead, jmxWrite, type ManagementClient } from '../management/client.ts';
import { parseYamlSettings } from './yaml.ts';

const SERVICE = 'org.apache.cassandra.db:type=StorageService';
const PROXY = 'org.apache.cassandra.db:type=StorageProxy';
const GUARDRAILS = 'org.apache.cassandra.db:type=Guardrails';
const MESSAGING = 'org.apache.cassandra.net:type=MessagingService';

export interface Difference {
  /** A file name, or `Cassandra` for a runtime setting. */
  readonly place: string;
  readonly setting: string;
  /** The actual value; `after` is the expected value. Undefined when the setting is missing. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** Whether the setting can change while Cassandra runs. */
  readonly applies: 'live' | 'restart';
}

type AttributeValue = number | boolean;

interface LiveSetting {
  /** As in cassandra.yaml. */
  readonly name: string;
  readonly bean: string;
  readonly attribute: string;
  /** Converts the YAML value to the JMX attribute value. */
  readonly read: (text: string) => AttributeValue;
}

const count = Number;
const isTrue = (text: string) => text === 'true';
const milliseconds = (text: string) => Number(text.replace('ms', ''));
/** Parses a size or a rate per second. */
const mebibytes = (text: string) => {
  const [, amount, unit] = /^(\d+)(MiB|GiB)(?:\/s)?$/.exec(text) ?? [];
  return Number(amount) * (unit === 'GiB' ? 1024 : 1);
};

export const LIVE_SETTINGS: readonly LiveSetting[] = [
  { name: 'read_request_timeout', bean: SERVICE, attribute: 'ReadRpcTimeout', read: milliseconds },
  { name: 'range_request_timeout', bean: SERVICE, attribute: 'RangeRpcTimeout', read: milliseconds },
  { name: 'write_request_timeout', bean: SERVICE, attribute: 'WriteRpcTimeout', read: milliseconds },
  { name: 'counter_write_request_timeout', bean: SERVICE, attribute: 'CounterWriteRpcTimeout', read: milliseconds },
  { name: 'cas_contention_timeout', bean: SERVICE, attribute: 'CasContentionTimeout', read: milliseconds },
  { name: 'native_transport_timeout', bean: SERVICE, attribute: 'NativeTransportTimeoutMillis', read: milliseconds },
  { name: 'concurrent_compactors', bean: SERVICE, attribute: 'ConcurrentCompactors', read: count },
  { name: 'compaction_throughput', bean: SERVICE, attribute: 'CompactionThroughputMbPerSec', read: mebibytes },
  { name: 'stream_throughput_outbound', bean: SERVICE, attribute: 'StreamThroughputMebibytesPerSec', read: mebibytes },
  {
    name: 'inter_dc_stream_throughput_outbound',
    bean: SERVICE,
    attribute: 'InterDCStreamThroughputMebibytesPerSec',
    read: mebibytes,
  },
  { name: 'hinted_handoff_enabled', bean: PROXY, attribute: 'HintedHandoffEnabled', read: isTrue },
  { name: 'max_hint_window', bean: PROXY, attribute: 'MaxHintWindow', read: milliseconds },
  { name: 'max_hints_size_per_host', bean: PROXY, attribute: 'MaxHintsSizePerHostInMiB', read: mebibytes },
  {
    name: 'native_transport_max_concurrent_connections',
    bean: PROXY,
    attribute: 'NativeTransportMaxConcurrentConnections',
    read: count,
  },
  {
    name: 'native_transport_max_concurrent_connections_per_ip',
    bean: PROXY,
    attribute: 'NativeTransportMaxConcurrentConnectionsPerIp',
    read: count,
  },
  { name: 'drop_keyspace_enabled', bean: GUARDRAILS, attribute: 'DropKeyspaceEnabled', read: isTrue },
  { name: 'drop_truncate_table_enabled', bean: GUARDRAILS, attribute: 'DropTruncateTableEnabled', read: isTrue },
  { name: 'simplestrategy_enabled', bean: GUARDRAILS, attribute: 'SimpleStrategyEnabled', read: isTrue },
  { name: 'allow_filtering_enabled', bean: GUARDRAILS, attribute: 'AllowFilteringEnabled', read: isTrue },
  { name: 'secondary_indexes_enabled', bean: GUARDRAILS, attribute: 'SecondaryIndexesEnabled', read: isTrue },
];

/** A drifted runtime setting and the value that corrects it. */
interface RuntimeDifference {
  readonly difference: Difference;
  readonly setting: LiveSetting;
  readonly value: AttributeValue;
}

/**
 * Compares Cassandra's runtime settings with the expected ones.
 * @param yaml the contents of the expected `cassandra.yaml`.
 * @throws ManagementError if Cassandra does not respond.
 */
export async function diffRuntimeSettings(
  management: ManagementClient,
  yaml: string,
): Promise<readonly RuntimeDifference[]> {
  const expected = parseYamlSettings(yaml);
  const results = await management.request(
    ...[SERVICE, PROXY, GUARDRAILS].map((bean) =>
      jmxRead(
        bean,
        Object.fromEntries(
          LIVE_SETTINGS.filter((setting) => setting.bean === bean).map(({ attribute }) => [
            attribute,
            z.union([z.number(), z.boolean()]),
          ]),
        ),
      ),
    ),
  );
  const runtimeValues = new Map(results.flatMap((attributes) => Object.entries(attributes)));
  return LIVE_SETTINGS.flatMap((setting) => {
    const text = expected.get(setting.name);
    const actual = runtimeValues.get(setting.attribute);
    if (text === undefined || actual === undefined) return [];
    const value = setting.read(text);
    if (actual === value) return [];
    const difference = { place: 'Cassandra', setting: setting.name, applies: 'live' } as const;
    return [{ setting, value, difference: { ...difference, before: String(actual), after: String(value) } }];
  });
}

/** Applies the values at runtime. After a restart, Cassandra reads them from its files. @throws ManagementError */
export async function applyRuntimeSettings(
  management: ManagementClient,
  differences: readonly RuntimeDifference[],
): Promise<void> {
  for (const { setting, value } of differences)
    await management.request(jmxWrite(setting.bean, setting.attribute, value));
}

/** Cassandra validates new certificates before it uses them, which takes time. */
export const CERTIFICATE_RELOAD_TIMEOUT_MS = 20_000;

/** Makes Cassandra reload its certificates: new connections use the new ones. @throws ManagementError */
export async function reloadCertificates(management: ManagementClient): Promise<void> {
  await management.request(jmxExec(MESSAGING, { operation: 'reloadSslCertificates', parameters: [] }, z.unknown()));
}
