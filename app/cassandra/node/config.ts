/**
 * Settings of a Cassandra node (`RING_NODE_*`): its fixed data center, rack and IP address, and its directories, ports
 * and secret.
 */

import * as z from 'zod';
import { tag } from '../../host/boot/config.ts';
import { type Environment, readConfig } from '../../platform/settings/config.ts';
import {
  absolutePath,
  fixedPort,
  integerFrom,
  ipv4,
  ipv4List,
  oneOf,
  regionName,
  secretReference,
  text,
} from '../../platform/settings/setting-types.ts';

const SEEDS_MAX = 12;

// CloudWatch alarms and `ring status` both use the next three thresholds.
/**
 * Disk usage that triggers a warning. It is well below the 90% at which a node is unhealthy, because a compaction can
 * need as much free space as it merges, and resizing a volume takes a day.
 */
export const VOLUME_PERCENT_MAX = 70;
/**
 * Days before a certificate expires at which warnings begin. Renewal takes only minutes, but operators may be on
 * holiday.
 */
export const CERTIFICATE_DAYS_MIN = 60;
/**
 * Maximum full days without a repair. Repairs run every three days, so a seventh day means that two rounds have failed.
 * Only three days then remain of the ten-day tombstone grace period.
 */
export const REPAIR_DAYS_MAX = 6;

/** The CDK app renders settings from this same schema, so a template cannot omit one or add an unknown one. */
export const RING_NODE_SETTINGS = z
  .strictObject({
    RING_NODE_NAME: text('ring-1, ring-2 and so on', (value) => /^ring-[1-9]\d?$/.test(value)).describe(
      "the node's name in its environment",
    ),
    RING_NODE_ADDRESS: ipv4.describe("the node's IP address, on a network interface that outlives the instance"),
    RING_NODE_INTERFACE_TAG: tag.describe("the tag that identifies the node's network interface"),
    RING_NODE_CLUSTER: text('1 to 48 letters, digits and hyphens', (value) => /^[\w-]{1,48}$/.test(value)).describe(
      'the Cassandra cluster name; nodes of another cluster are rejected',
    ),
    RING_NODE_DATA_CENTRE: regionName.describe('the region name; it must never change'),
    RING_NODE_RACK: text('a zone id, for example use1-az1', (value) => /^[a-z0-9-]{1,32}$/.test(value)).describe(
      'the Availability Zone ID, since zone names differ between accounts; it must never change',
    ),
    RING_NODE_SEEDS: ipv4List(SEEDS_MAX).describe('seed node addresses; the list must be the same on every node'),
    RING_NODE_REPLICATION_FACTOR: integerFrom(1, 5).describe('the replication factor of this data center'),
    RING_NODE_HOLDS: oneOf('everything', 'claims').describe(
      'the data that this data center stores; a witness stores only claims',
    ),
    RING_NODE_DATA_FOLDER: absolutePath.describe('the mount point of the data volume'),
    RING_NODE_VOLUME: oneOf('mounted', 'folder').describe(
      'whether the data directory must be a mounted volume, as on AWS, or may be a plain directory',
    ),
    RING_NODE_CONFIGURATION_FOLDER: absolutePath.describe("the directory for Cassandra's generated configuration"),
    RING_NODE_LIBRARY_FOLDER: absolutePath.describe('the directory with the jars of Cassandra and its Java agents'),
    RING_NODE_CQL_PORT: fixedPort.describe('the CQL port (TLS)'),
    RING_NODE_STORAGE_PORT: fixedPort.describe('the internode port (TLS)'),
    RING_NODE_HEALTH_PORT: fixedPort.describe('the HTTP port for health checks and metrics'),
    RING_NODE_MANAGEMENT_PORT: fixedPort.describe('the Jolokia (JMX over HTTP) port, on the loopback address'),
    RING_NODE_JMX_PORT: fixedPort.describe('the JMX port for nodetool, on the loopback address'),
    RING_NODE_SECRET: secretReference.describe("the node's certificates and keys"),
  })
  .check(({ value, issues }) => {
    const ports = [
      'RING_NODE_CQL_PORT',
      'RING_NODE_STORAGE_PORT',
      'RING_NODE_HEALTH_PORT',
      'RING_NODE_MANAGEMENT_PORT',
      'RING_NODE_JMX_PORT',
    ] as const;
    for (const [index, name] of ports.entries()) {
      const conflictingSetting = ports.slice(0, index).find((other) => value[other] === value[name]);
      if (conflictingSetting === undefined) continue;
      issues.push({ code: 'custom', input: value, path: [name], message: `a port other than ${conflictingSetting}` });
    }
  });

export type CassandraNodeConfig = Readonly<z.infer<typeof RING_NODE_SETTINGS>>;

/**
 * Reads the node's settings from the `RING_NODE_*` environment variables.
 * @throws ConfigError listing every invalid setting.
 */
export function readCassandraNodeConfig(environment: Environment): CassandraNodeConfig {
  return readConfig('RING_NODE_', RING_NODE_SETTINGS, environment);
}
