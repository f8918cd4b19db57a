/** Valid settings of one Cassandra node, for tests to override. */

import { join } from 'node:path';
import type { TestNode } from '../../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';

export const RING_NODE = {
  RING_NODE_NAME: 'ring-1',
  RING_NODE_ADDRESS: '10.20.40.20',
  RING_NODE_INTERFACE_TAG: 'picl-idp:interface=test/ring-1',
  RING_NODE_CLUSTER: 'picl-idp-test',
  RING_NODE_DATA_CENTRE: 'us-east-1',
  RING_NODE_RACK: 'use1-az1',
  RING_NODE_SEEDS: '10.20.40.20,10.21.40.20',
  RING_NODE_REPLICATION_FACTOR: '3',
  RING_NODE_HOLDS: 'everything',
  RING_NODE_DATA_FOLDER: '/var/lib/cassandra',
  RING_NODE_VOLUME: 'mounted',
  RING_NODE_CONFIGURATION_FOLDER: '/etc/cassandra',
  RING_NODE_LIBRARY_FOLDER: '/opt/cassandra/lib',
  RING_NODE_CQL_PORT: '9042',
  RING_NODE_STORAGE_PORT: '7000',
  RING_NODE_HEALTH_PORT: '8080',
  RING_NODE_MANAGEMENT_PORT: '8778',
  RING_NODE_JMX_PORT: '7199',
  RING_NODE_SECRET: 'secretsmanager:picl-idp/test/ring-node/ring-1',
} as const;

/** Settings of a test cluster's node, with `data` and `configuration` in `folder` instead of the cluster's directory. */
export function settingsOf({ description, nodes }: TestCluster, node: TestNode, folder: string) {
  return {
    ...RING_NODE,
    RING_NODE_NAME: node.name,
    RING_NODE_ADDRESS: node.address,
    RING_NODE_CLUSTER: description.clusterName,
    RING_NODE_DATA_CENTRE: node.dataCentre,
    RING_NODE_RACK: node.rack,
    RING_NODE_SEEDS: nodes.map(({ address }) => address).join(','),
    RING_NODE_DATA_FOLDER: join(folder, 'data'),
    RING_NODE_VOLUME: 'folder',
    RING_NODE_CONFIGURATION_FOLDER: join(folder, 'configuration'),
    RING_NODE_LIBRARY_FOLDER: folder,
    RING_NODE_CQL_PORT: String(node.cqlPort),
    RING_NODE_STORAGE_PORT: String(node.storagePort),
    RING_NODE_HEALTH_PORT: String(node.healthPort),
    RING_NODE_MANAGEMENT_PORT: new URL(node.managementUrl).port,
    RING_NODE_SECRET: `file:${join(description.secretsFolder, `ring-node/${node.name}.json`)}`,
  };
}
