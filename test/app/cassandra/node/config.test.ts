/** Tests parsing and validation of a Cassandra node's settings. */

import { expect, test } from '@jest/globals';
import { readCassandraNodeConfig } from '../../../../app/cassandra/node/config.ts';
import { RING_NODE } from './settings.ts';

test('parses addresses, numbers and the interface tag', () => {
  const config = readCassandraNodeConfig(RING_NODE);
  expect(config.RING_NODE_SEEDS).toEqual(['10.20.40.20', '10.21.40.20']);
  expect(config.RING_NODE_REPLICATION_FACTOR).toBe(3);
  expect(config.RING_NODE_INTERFACE_TAG).toEqual({ key: 'picl-idp:interface', value: 'test/ring-1' });
});

test.each(Object.keys(RING_NODE))('requires %s', (name) => {
  expect(() => readCassandraNodeConfig({ ...RING_NODE, [name]: undefined })).toThrow(new RegExp(`${name}: is missing`));
});

test.each([
  ['RING_NODE_NAME', 'node-1', 'ring-1, ring-2 and so on'],
  ['RING_NODE_ADDRESS', 'ring-2.internal', 'an IPv4 address'],
  ['RING_NODE_CLUSTER', 'Test Cluster', '1 to 48 letters, digits and hyphens'],
  ['RING_NODE_RACK', 'us east', 'a zone id, for example use1-az1'],
  ['RING_NODE_SEEDS', '10.20.40.20,10.20.40.20', '1 to 12 different IPv4 addresses with commas between them'],
  ['RING_NODE_SEEDS', 'seed.example', '1 to 12 different IPv4 addresses with commas between them'],
  ['RING_NODE_REPLICATION_FACTOR', '0', 'a whole number from 1 to 5'],
  ['RING_NODE_HOLDS', 'nothing', 'everything or claims'],
  ['RING_NODE_DATA_FOLDER', 'data', 'an absolute path'],
  ['RING_NODE_VOLUME', 'disk', 'mounted or folder'],
  ['RING_NODE_CONFIGURATION_FOLDER', 'etc', 'an absolute path'],
  ['RING_NODE_CQL_PORT', '0', 'a whole number from 1 to 65535'],
])('rejects %s set to %j', (name, value, allowed) => {
  expect(() => readCassandraNodeConfig({ ...RING_NODE, [name]: value })).toThrow(
    `${name}: got "${value}", allowed: ${allowed}`,
  );
});

test('rejects a duplicate port', () => {
  expect(() => readCassandraNodeConfig({ ...RING_NODE, RING_NODE_JMX_PORT: '7000' })).toThrow(
    'RING_NODE_JMX_PORT: got "7000", allowed: a port other than RING_NODE_STORAGE_PORT',
  );
});

test('suggests the correct name for a misspelled setting', () => {
  expect(() => readCassandraNodeConfig({ ...RING_NODE, RING_NODE_SEED: '10.20.40.20' })).toThrow(
    'RING_NODE_SEED: is no setting, did you mean RING_NODE_SEEDS?',
  );
});
