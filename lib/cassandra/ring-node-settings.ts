/** Builds the environment variables (RING_NODE_*) that configure a Cassandra node. */

import { readCassandraNodeConfig } from '../../app/cassandra/node/config.ts';
import type { Environment, Region, RingNode } from '../../regions/schema.ts';
import { checkedSettings, type Settings } from '../instance/user-data.ts';
import { secretReference } from '../model/names.ts';
import { CQL_PORT, HEALTH_PORT, JMX_PORT, MANAGEMENT_PORT, STORAGE_PORT } from '../model/ports.ts';
import { dataCentreOf, ringPlan, zoneOf } from '../model/ring-plan.ts';

/** The mount point of the data volume, which the Cassandra image prepares. */
export const DATA_FOLDER = '/var/lib/cassandra';
/** `lib/image/steps/ring.sh` creates these two directories in the image. */
const CONFIGURATION_FOLDER = '/etc/cassandra';
const LIBRARY_FOLDER = '/opt/cassandra/lib';

interface RingNodeSettingsOptions {
  readonly environment: Environment;
  readonly region: Region;
  readonly node: RingNode;
  /** The tag of the node's network interface, as `KEY=VALUE`. */
  readonly interfaceTag: string;
}

/** @throws ConfigError that lists every invalid node setting. */
export function ringNodeSettings({ environment, region, node, interfaceTag }: RingNodeSettingsOptions): Settings {
  const { name: dataCentre, holds, replicationFactor } = dataCentreOf(environment, region);
  // All nodes in all regions use the same seeds. Disjoint lists would form two clusters.
  const seeds = ringPlan(environment).nodes.filter(({ seed }) => seed);
  return checkedSettings(readCassandraNodeConfig, {
    RING_NODE_NAME: node.name,
    RING_NODE_ADDRESS: node.address,
    RING_NODE_INTERFACE_TAG: interfaceTag,
    RING_NODE_CLUSTER: `picl-idp-${environment.name}`,
    RING_NODE_DATA_CENTRE: dataCentre,
    RING_NODE_RACK: zoneOf(region, node).id,
    RING_NODE_SEEDS: seeds.map(({ address }) => address).join(','),
    RING_NODE_REPLICATION_FACTOR: replicationFactor,
    // Whether the node stores all data, or only the globally unique rows that a tie-breaking node needs.
    RING_NODE_HOLDS: holds,
    RING_NODE_DATA_FOLDER: DATA_FOLDER,
    RING_NODE_VOLUME: 'mounted',
    RING_NODE_CONFIGURATION_FOLDER: CONFIGURATION_FOLDER,
    RING_NODE_LIBRARY_FOLDER: LIBRARY_FOLDER,
    RING_NODE_CQL_PORT: CQL_PORT,
    RING_NODE_STORAGE_PORT: STORAGE_PORT,
    RING_NODE_HEALTH_PORT: HEALTH_PORT,
    RING_NODE_MANAGEMENT_PORT: MANAGEMENT_PORT,
    RING_NODE_JMX_PORT: JMX_PORT,
    RING_NODE_SECRET: secretReference(environment, `ring-node/${node.name}`),
  });
}
