/**
 * Gives operator commands SQL access to an environment's Aurora clusters. From outside the VPC, connections go through
 * SSM port forwarding on a service instance. TLS ends at the database, so that instance never sees the operator's
 * password.
 */

import type { DBCluster } from '@aws-sdk/client-rds';
import type { MysqlFile } from '../../../app/storage/mysql/connection-file.ts';
import { type MysqlLogin, mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import type { MysqlRole } from '../../../app/storage/mysql/roles.ts';
import { auroraClusterName, globalDatabaseName, MYSQL_DATABASE } from '../../../lib/model/names.ts';
import { MYSQL_PORT } from '../../../lib/model/ports.ts';
import { hasStore, servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { requireAccount } from '../../aws/account.ts';
import { readDatabase } from '../../aws/detached-aurora.ts';
import { type GlobalDatabase, readCluster } from '../../aws/rds.ts';
import { declaredSecrets } from '../../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../../aws/secrets/secret-store.ts';
import { firstSuccess } from '../../aws/tunnel.ts';
import { openRoute } from './route.ts';

/** Webheads are the fallback for a region that has lost its dbwriters. */
const TUNNEL_ROLES = ['dbwriter', 'webhead'] as const;

export interface AuroraEndpoint extends MysqlFile {
  readonly isTunneled: boolean;
}

export interface AuroraAccess {
  readonly environment: Environment;
  /** The state at the time of opening. */
  readonly database: GlobalDatabase;
  login(role: MysqlRole | 'operator'): Promise<MysqlLogin>;
  cluster(region: string): Promise<DBCluster>;
  /** Opens a tunnel to an endpoint if necessary. @returns the URL to connect to, with the operator's login. */
  reach(region: string, endpoint: string | undefined): Promise<AuroraEndpoint>;
}

/**
 * @param cleanup closes the tunnels.
 * @param apiRegions where to read the state and the secrets. The first region that responds is used.
 */
export async function openAurora(
  environment: Environment,
  cleanup: AsyncDisposableStack,
  apiRegions: readonly string[] = servingRegions(environment).map(({ name }) => name),
): Promise<AuroraAccess> {
  const { name, account } = environment;
  if (!hasStore(environment, 'mysql')) throw new Error(`${name} declares no MySQL database in regions/`);
  const { apiRegion, database } = await firstSuccess(apiRegions, async (region) => {
    await requireAccount({ account, region });
    return { apiRegion: region, database: await readDatabase(environment, region, apiRegions) };
  });
  const notDeployed = (what: string) => new Error(`${what} does not exist: run npx picl-idp deploy ${name}`);
  if (database === undefined) throw notDeployed(`the global database ${globalDatabaseName(environment)}`);
  const secrets = cleanup.adopt(await openSecretStore(), (store) => store.close());
  const login: AuroraAccess['login'] = (role) => {
    const secret = declaredSecrets(environment).find(
      ({ kind, shortName }) => kind === 'mysql-role' && shortName === role,
    );
    if (secret === undefined) throw new RangeError(`${name} declares no secret for the MySQL role ${role}`);
    return secrets.read({ ...secret, region: apiRegion }, mysqlLoginSchema);
  };
  const operator = await login('operator');
  return {
    environment,
    database,
    login,
    cluster: async (region) => {
      const clusterName = auroraClusterName(environment, region);
      return (await readCluster(region, clusterName)) ?? Promise.reject(notDeployed(`the cluster ${clusterName}`));
    },
    reach: async (region, host) => {
      if (host === undefined) throw new Error(`the Aurora cluster in ${region} has no endpoint yet`);
      const cidr = environment.regions.find((candidate) => candidate.name === region)?.cidr;
      const options = { environment: name, region, cidr, via: TUNNEL_ROLES, host, remotePort: MYSQL_PORT };
      const { address, isTunneled } = await openRoute(options, cleanup);
      return { url: `mysql://${address}/${MYSQL_DATABASE}`, login: { ...operator, serverName: host }, isTunneled };
    },
  };
}

export interface AuroraWriter extends AuroraEndpoint {
  readonly region: string;
  readonly cluster: DBCluster;
  /** Identifies the database in messages and move markers, whichever region has the writer. */
  readonly name: string;
}

export async function reachWriter(access: AuroraAccess): Promise<AuroraWriter> {
  const { writerRegion: region, moving, status } = access.database;
  const name = `the Aurora database ${globalDatabaseName(access.environment)}`;
  if (region === undefined || (moving !== undefined && moving.to !== region))
    throw new Error(`${name} has no settled writer (status: ${status}): wait for the deploy, switchover or failover`);
  const cluster = await access.cluster(region);
  return { name, region, cluster, ...(await access.reach(region, cluster.Endpoint)) };
}
