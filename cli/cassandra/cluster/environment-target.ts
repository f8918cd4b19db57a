/**
 * Builds the `ClusterTarget` through which commands reach the Cassandra cluster of an environment on AWS: its CQL
 * endpoints, logins, instances and backups. In the names of AWS resources, the cluster is called `ring`.
 */

import type { CqlContact } from '../../../app/cassandra/admin/cluster-plan.ts';
import {
  type CassandraLogin,
  type CassandraRole,
  cassandraLoginSchema,
  loginFromSecretVersions,
} from '../../../app/cassandra/admin/logins.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { isLoopback } from '../../../app/platform/http/addresses.ts';
import { accountsUrl, internalName, journalArn } from '../../../lib/model/names.ts';
import { CQL_PORT } from '../../../lib/model/ports.ts';
import { ringPlan } from '../../../lib/model/ring-plan.ts';
import { hasStore, servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { requireAccount } from '../../aws/account.ts';
import { declaredSecrets } from '../../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../../aws/secrets/secret-store.ts';
import { readBackups } from './aws-backups.ts';
import { openAwsHosts } from './aws-hosts.ts';
import { watchPortForward } from './port-forward.ts';
import type { ClusterTarget } from './target.ts';
import { tunnelRoute } from './tunnel-route.ts';

interface EnvironmentTargetOptions {
  /** The CQL endpoint that the operator gave with `--contact`. @default - each region's load balancer */
  readonly contact?: Endpoint | undefined;
  /** A region that is down, in which no AWS service may be called. */
  readonly lostRegion?: string;
}

interface LoginRequest {
  readonly role: CassandraRole;
  /** After a restore, the time of the backup in epoch ms. The password of that time becomes the login's fallback. */
  readonly backupTime: number | undefined;
  readonly lostRegion: string | undefined;
}

/**
 * Returns the environment's cluster, after checking that the AWS credentials belong to the environment's account.
 * @throws ClusterRefused if the environment has no cluster, or no region other than `lostRegion`.
 * @throws WrongAccount
 */
export async function environmentTarget(
  environment: Environment,
  options: EnvironmentTargetOptions,
): Promise<ClusterTarget> {
  const { name, account, regions } = environment;
  const { lostRegion } = options;
  const target = createClusterTarget(environment, options);
  if (target === undefined) {
    const hint = hasStore(environment, 'mysql') ? ': see docs/operations/aurora.md for MySQL' : '';
    throw new ClusterRefused(`${name} has no Cassandra cluster${hint}`);
  }
  const usableRegion = regions.find((region) => region.name !== lostRegion);
  if (usableRegion === undefined)
    throw new ClusterRefused(`${lostRegion} is the only region of ${name}: no other region can serve without it`);
  await requireAccount({ account, region: usableRegion.name });

  // The cluster is on AWS, so a loopback address can only be the operator's SSM port forward, which must be kept open.
  const isPortForward = isLoopback(target.contact.host);
  if (!isPortForward) return target;
  const beforeConnect = await watchPortForward(target.contact, { clock: systemClock, warn: console.error });
  return { ...target, contact: { ...target.contact, beforeConnect } };
}

/** Returns undefined for an environment without Cassandra. Makes no AWS calls until the target is used. */
export function createClusterTarget(
  environment: Environment,
  options: EnvironmentTargetOptions,
): ClusterTarget | undefined {
  if (!hasStore(environment, 'cassandra')) return undefined;
  const plan = ringPlan(environment);
  const { contact, otherContacts } = chooseContacts(environment, options);
  return {
    cliArguments: environment.name,
    plan,
    contact,
    otherContacts,
    login: (role, backupTime) => readLogin(environment, { role, backupTime, lostRegion: options.lostRegion }),
    openHosts: () => openAwsHosts(environment),
    readBackups: () => readBackups(environment, plan),
    journals: new Map(servingRegions(environment).map((region) => [region.name, journalArn(environment, region)])),
    accountsHost: new URL(accountsUrl(environment)).host,
  };
}

/** Chooses the CQL endpoint to try first, and its fallbacks. */
function chooseContacts(
  environment: Environment,
  { contact, lostRegion }: EnvironmentTargetOptions,
): Pick<ClusterTarget, 'contact' | 'otherContacts'> {
  const loadBalancerName = internalName(environment, 'ring');
  // Every node's certificate includes the load balancer's name, so it validates on any node and through a port forward.
  const certificateName = loadBalancerName;
  if (contact !== undefined) return { contact: { ...contact, certificateName }, otherContacts: [] };

  const loadBalancer: CqlContact = { host: loadBalancerName, port: CQL_PORT, certificateName };
  const usableRegions = servingRegions(environment).filter(({ name }) => name !== lostRegion);
  // Each region has a load balancer of that name. From outside the VPC, its route is an SSM tunnel.
  const regionalContacts = usableRegions.map(({ name }) => ({
    ...loadBalancer,
    dataCentre: name,
    route: tunnelRoute(environment, name, usableRegions),
  }));
  return { contact: regionalContacts[0] ?? loadBalancer, otherContacts: regionalContacts.slice(1) };
}

/** Reads a role's login from Secrets Manager, from a replica if the secret's own region is lost. */
async function readLogin(
  environment: Environment,
  { role, backupTime, lostRegion }: LoginRequest,
): Promise<CassandraLogin> {
  const secret = declaredSecrets(environment).find(({ kind, shortName }) => kind === 'ring-role' && shortName === role);
  if (secret === undefined)
    throw new RangeError(`${environment.name} declares no secret for the Cassandra role ${role}`);
  const region = [secret.region, ...secret.replicaRegions].find((candidate) => candidate !== lostRegion);
  if (region === undefined) throw new ClusterRefused(`${secret.name} has no replica outside ${lostRegion}`);
  const store = await openSecretStore();
  try {
    const regionalSecret = { ...secret, region };
    const current = await store.read(regionalSecret, cassandraLoginSchema);
    const previous = await store.readPrevious(regionalSecret, cassandraLoginSchema, backupTime);
    return loginFromSecretVersions(current, previous);
  } finally {
    store.close();
  }
}
