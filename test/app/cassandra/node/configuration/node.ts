/** Fixtures for the configuration tests: node descriptions and secrets. */

import type { CassandraNodeDescription } from '../../../../../app/cassandra/node/configuration/description.ts';
import type { NodeSecret } from '../../../../../app/cassandra/node/configuration/node-secret.ts';
import { createCa, createNodeCertificate } from '../../../../../app/platform/certificates/certificates.ts';

/** A small node, as used in test clusters. */
export const SMALL_NODE: CassandraNodeDescription = {
  name: 'ring-1',
  address: '198.18.1.1',
  cluster: 'picl-idp-test',
  dataCentre: 'us-east-1',
  rack: 'use1-az1',
  seeds: ['198.18.1.1', '198.18.2.1'],
  dataFolder: '/tmp/ring 1/data',
  configurationFolder: '/tmp/ring 1/conf',
  libraryFolder: '/tmp/lib',
  logFolder: '/tmp/ring 1/log',
  ports: { cql: 9042, storage: 7000, management: 8778, jmx: 7199 },
  managementAddress: '0.0.0.0',
  tokens: { given: ['-9223372036854775808'] },
  sizing: { processors: 2, heapMiB: 320, directMemoryMiB: 128, garbageCollector: 'serial', quickStart: true },
  hintWindowMs: 60_000,
};

/** Creates a secret in the same way as `keys init`. */
export async function nodeSecret(address: string, now: number): Promise<NodeSecret> {
  const [nodes, clients] = await Promise.all([
    createCa('picl-idp test Cassandra nodes', now),
    createCa('picl-idp test ring clients', now),
  ]);
  const identity = { address, domainNames: ['ring-1.test.internal', 'ring.test.internal'] } as const;
  return {
    internode: await createNodeCertificate(nodes, identity, now),
    clients: await createNodeCertificate(clients, identity, now),
    nodesAuthorityPem: nodes.certificatePem,
    clientsAuthorityPem: clients.certificatePem,
  };
}
