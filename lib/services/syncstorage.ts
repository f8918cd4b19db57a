/** The settings and IAM permissions of the Sync storage cluster, whose instances serve one storage node together. */

import { readSyncstorageConfig } from '../../app/services/syncstorage/config.ts';
import { otherSyncNode, type Sync } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import type { ClusterPlan } from '../cluster/cluster.ts';
import { checkedSettings } from '../instance/user-data.ts';
import { SYNC_DATABASE, secretReference } from '../model/names.ts';
import { MYSQL_PORT } from '../model/ports.ts';
import { listenSettings } from './instance-settings.ts';
import { readsSecrets } from './reads-secrets.ts';

/** Leaves room for the load balancer's idle connections. Evicting one can cause a 502, after which Firefox backs off. */
const CONNECTIONS_MAX = 4096;
const BUFFER_MIB = 64;

/**
 * @param writerHost the Sync database's writer endpoint. A lagging reader could report a record as missing.
 * @throws ConfigError that lists every invalid storage setting.
 */
export function syncstoragePlan(environment: Environment, sync: Sync, writerHost: string): ClusterPlan {
  const { region, nodeUrl, quotaMiB } = sync;
  // `token-signing` would expose the secrets of all nodes.
  const nodeSecret = `sync-node/${region.name}` as const;
  const otherNode = otherSyncNode(environment, sync);
  const settings = checkedSettings(readSyncstorageConfig, {
    ...listenSettings('SYNCSTORAGE'),
    SYNCSTORAGE_PUBLIC_URL: nodeUrl,
    SYNCSTORAGE_URL: nodeUrl,
    ...(otherNode && { SYNCSTORAGE_OTHER_NODE_URL: otherNode.nodeUrl }),
    SYNCSTORAGE_MYSQL_URL: `mysql://${writerHost}:${MYSQL_PORT}/${SYNC_DATABASE}`,
    SYNCSTORAGE_MYSQL_ROLE_SECRET: secretReference(environment, 'sync-mysql-role/syncstorage'),
    SYNCSTORAGE_SIGNING_SECRET: secretReference(environment, nodeSecret),
    SYNCSTORAGE_DBWRITER_SECRET: secretReference(environment, 'dbwriter-syncstorage'),
    SYNCSTORAGE_CONNECTIONS_MAX: CONNECTIONS_MAX,
    SYNCSTORAGE_BUFFER_MIB: BUFFER_MIB,
    ...(quotaMiB === undefined ? {} : { SYNCSTORAGE_QUOTA_MIB: quotaMiB }),
  });
  return {
    role: 'syncstorage',
    subnets: 'syncstorage',
    settings,
    statements: [
      readsSecrets(environment, region, [nodeSecret, 'dbwriter-syncstorage', 'sync-mysql-role/syncstorage']),
    ],
    // Operators reach the Sync database by forwarding a port through a storage instance.
    sessions: true,
    exposure: 'public',
    domainNames: [new URL(nodeUrl).hostname],
    scalesWithLoad: true,
  };
}
