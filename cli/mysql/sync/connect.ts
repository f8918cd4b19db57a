/** Gives operator commands SQL access to an environment's Sync database, if necessary through a storage instance. */

import { type MysqlLogin, mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { SYNC_DATABASE, syncClusterName } from '../../../lib/model/names.ts';
import { MYSQL_PORT } from '../../../lib/model/ports.ts';
import { type Sync, syncNodesOf } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { requireAccount } from '../../aws/account.ts';
import { readCluster } from '../../aws/rds.ts';
import { declaredSecrets } from '../../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../../aws/secrets/secret-store.ts';
import { openRoute } from '../aurora/route.ts';
import { logInToWriter, type WriterEndpoint } from '../aurora/setup.ts';

export interface SyncDatabase extends WriterEndpoint {
  readonly region: string;
  readonly isTunneled: boolean;
  /** The URL of the storage node that serves this database. */
  readonly node: string;
  /** Reads the current login of the storage instances. */
  serviceLogin(): Promise<MysqlLogin>;
}

/** @returns the node in `region`, or else all nodes. @throws Error if there is none. */
export function selectSyncNodes(environment: Environment, region?: string): readonly [Sync, ...Sync[]] {
  const { name } = environment;
  const nodes = syncNodesOf(environment);
  if (nodes.length === 0) throw new Error(`${name} has no sync setting in regions/: see docs/aws/sync-on-aws.md`);
  const [first, ...others] = nodes.filter((node) => region === undefined || node.region.name === region);
  if (first !== undefined) return [first, ...others];
  const allowed = nodes.map((node) => node.region.name).join(', ');
  throw new Error(`${name} has no storage node in the region ${region}, allowed: ${allowed}`);
}

/**
 * Needs only the node's region.
 * @param cleanup closes the tunnel.
 * @param nodeRegion by default that of the first node.
 */
export async function reachSyncDatabase(
  environment: Environment,
  cleanup: AsyncDisposableStack,
  nodeRegion?: string,
): Promise<SyncDatabase> {
  const { name, account } = environment;
  const [sync] = selectSyncNodes(environment, nodeRegion);
  const region = sync.region.name;
  await requireAccount({ account, region });
  const clusterName = syncClusterName(environment, region);
  const host = (await readCluster(region, clusterName))?.Endpoint;
  if (host === undefined)
    throw new Error(`the cluster ${clusterName} does not exist yet: run npx picl-idp deploy ${name}`);
  const secrets = cleanup.adopt(await openSecretStore(), (store) => store.close());
  const readLogin = (role: 'operator' | 'syncstorage') => {
    const secret = declaredSecrets(environment).find(
      ({ kind, shortName }) => kind === 'sync-mysql-role' && shortName === role,
    );
    if (secret === undefined) throw new RangeError(`${name} declares no secret for the Sync login ${role}`);
    return secrets.read({ ...secret, region }, mysqlLoginSchema);
  };
  const operator = await readLogin('operator');
  const { address, isTunneled } = await openRoute(
    { environment: name, region, cidr: sync.region.cidr, via: ['syncstorage'], host, remotePort: MYSQL_PORT },
    cleanup,
  );
  return {
    name: `the Sync database ${clusterName}`,
    url: `mysql://${address}/${SYNC_DATABASE}`,
    isTunneled,
    login: { ...operator, serverName: host },
    initCommand: `npx picl-idp sync init ${name}`,
    region,
    node: sync.nodeUrl,
    serviceLogin: () => readLogin('syncstorage'),
  };
}

/** Logs in as the operator. @param cleanup closes the connection. @throws NotInitialized before `sync init`. */
export async function connectToSyncDatabase(
  environment: Environment,
  cleanup: AsyncDisposableStack,
  nodeRegion?: string,
): Promise<SqlConnection> {
  return logInToWriter(await reachSyncDatabase(environment, cleanup, nodeRegion), cleanup);
}
