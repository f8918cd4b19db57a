/**
 * Connects the Cassandra commands to a deployed environment: its planned topology, Secrets Manager credentials and EC2
 * instances.
 */

import {
  type CassandraLogin,
  type CassandraRole,
  cassandraLoginSchema,
  loginFromSecretVersions,
} from '../../../app/cassandra/admin/logins.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { isLoopback } from '../../../app/platform/addresses.ts';
import { ClusterRefused } from '../../../app/platform/wait-for-condition.ts';
import { systemClock } from '../../../app/platform/waiting.ts';
import { ringPlan } from '../../../lib/cassandra/ring-plan.ts';
import { accountsUrl, internalName, journalArn } from '../../../lib/names.ts';
import { CQL_PORT } from '../../../lib/ports.ts';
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
  readonly contact?: Endpoint | undefined;
  /** A lost region, in which no AWS service is called. */
  readonly awayFrom?: string;
}

/** @throws ClusterRefused if the environment has no cluster, or no region other than `awayFrom`; WrongAccount. */
export async function environmentTarget(
  environment: Environment,
  options: EnvironmentTargetOptions,
): Promise<ClusterTarget> {
  const { name, account, regions } = environment;
  const target = createClusterTarget(environment, options);
  const region = regions.find((candidate) => candidate.name !== options.awayFrom);
  if (target === undefined)
    throw new ClusterRefused(
      `${name} has no Cassandra cluster${hasStore(environment, 'mysql') ? ': see docs/operations/aurora.md for MySQL' : ''}`,
    );
  if (region === undefined)
    throw new ClusterRefused(`${options.awayFrom} is the only region of ${name}: no other region can serve without it`);
  await requireAccount({ account, region: region.name });
  // For an environment on AWS, a loopback address is a port forward.
  if (!isLoopback(target.contact.host)) return target;
  const beforeConnect = await watchPortForward(target.contact, { clock: systemClock, warn: console.error });
  return { ...target, contact: { ...target.contact, beforeConnect } };
}

/** Returns undefined for an environment without Cassandra. Makes no AWS calls until the target is used. */
export function createClusterTarget(
  environment: Environment,
  { contact, awayFrom }: EnvironmentTargetOptions,
): ClusterTarget | undefined {
  if (!hasStore(environment, 'cassandra')) return undefined;
  // Every node's certificate includes the load balancer's name, so it validates on any node and through a port forward.
  const certificateName = internalName(environment, 'ring');
  const plan = ringPlan(environment);
  const balancer = { host: certificateName, port: CQL_PORT, certificateName };
  const regions = servingRegions(environment).filter(({ name }) => name !== awayFrom);
  const tunnels = regions.map(({ name }) => ({
    ...balancer,
    dataCentre: name,
    route: tunnelRoute(environment, name, regions),
  }));
  const [preferred = balancer, ...otherContacts] = contact === undefined ? tunnels : [{ ...contact, certificateName }];
  return {
    cliArguments: environment.name,
    plan,
    contact: preferred,
    otherContacts,
    supportsSecurity: async () => (await import('./deployed-images.ts')).imagesSupportSecurity(environment),
    login: (role, at) => readLogin(environment, { role, awayFrom, at }),
    openHosts: () => openAwsHosts(environment),
    readBackups: () => readBackups(environment, plan),
    journals: new Map(servingRegions(environment).map((region) => [region.name, journalArn(environment, region)])),
    accountsHost: new URL(accountsUrl(environment)).host,
  };
}

async function readLogin(
  environment: Environment,
  { role, awayFrom, at }: { role: CassandraRole; awayFrom: string | undefined; at: number | undefined },
): Promise<CassandraLogin> {
  const secret = declaredSecrets(environment).find(({ kind, shortName }) => kind === 'ring-role' && shortName === role);
  if (secret === undefined)
    throw new RangeError(`${environment.name} declares no secret for the Cassandra role ${role}`);
  const region = [secret.region, ...secret.replicaRegions].find((candidate) => candidate !== awayFrom);
  if (region === undefined) throw new ClusterRefused(`${secret.name} has no replica outside ${awayFrom}`);
  const store = await openSecretStore();
  try {
    const regionalSecret = { ...secret, region };
    return loginFromSecretVersions(
      await store.read(regionalSecret, cassandraLoginSchema),
      await store.readPrevious(regionalSecret, cassandraLoginSchema, at),
    );
  } finally {
    store.close();
  }
}
