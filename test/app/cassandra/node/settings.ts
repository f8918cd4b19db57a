/** Valid settings of one Cassandra node, for tests to override. */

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
