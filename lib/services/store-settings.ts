/** The settings and secrets with which a service connects to its environment's store. */

import { declaredStores, hasGenerators, otherServingRegion, servingStore } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import {
  internalName,
  MYSQL_DATABASE,
  regionalDbwriterName,
  type SecretName,
  secretReference,
} from '../model/names.ts';
import { MYSQL_PORT } from '../model/ports.ts';
import type { AuroraEndpoints } from '../mysql/aurora.ts';
import { LOAD_TEST_CONFIRMATIONS_PER_ADDRESS, ringSettings } from './instance-settings.ts';

const PREFIXES = { webhead: 'WEBHEAD', dbwriter: 'DBWRITER', tokenserver: 'TOKENSERVER' } as const;
type StoreRole = keyof typeof PREFIXES;

interface StorePlacement {
  readonly environment: Environment;
  readonly region: Region;
  readonly mysql: AuroraEndpoints | undefined;
}

/** The role's login for each declared store. During a move, instances of one role use different stores. */
export function storeSecrets(role: StoreRole, environment: Environment): readonly SecretName[] {
  return declaredStores(environment).map((store) => `${store === 'mysql' ? 'mysql' : 'ring'}-role/${role}` as const);
}

export function storeSettings(
  role: StoreRole,
  { environment, region, mysql }: StorePlacement,
): Record<string, string | number | boolean> {
  const prefix = PREFIXES[role];
  if (servingStore(environment) !== 'mysql') return ringSettings(prefix, environment, region);
  if (mysql === undefined) throw new RangeError(`${environment.name} uses MySQL, but ${role} got no endpoints`);
  const urlOf = (host: string) => `mysql://${host}:${MYSQL_PORT}/${MYSQL_DATABASE}`;
  const common = {
    [`${prefix}_STORE`]: 'mysql',
    [`${prefix}_MYSQL_URL`]: urlOf(role === 'dbwriter' ? mysql.writer : mysql.reader),
    [`${prefix}_MYSQL_ROLE_SECRET`]: secretReference(environment, `mysql-role/${role}`),
    // A reader lags even in the writer's region.
    [`${prefix}_MYSQL_REPLICATED`]: true,
  };
  if (role === 'dbwriter') return common;
  const other = otherServingRegion(environment, region);
  return {
    ...common,
    // Not verified on AWS: that readers stay within the second that a write waits for them. If not, set
    // `*_MYSQL_REPLICA_WAIT_MS` here.
    [`${prefix}_MYSQL_REPLICA_URLS`]: mysql.instances.map(urlOf).join(','),
    ...(other && {
      // Dbwriters have the same URL in both regions. It is in their certificate and in each call's signature.
      [`${prefix}_REMOTE_DBWRITER_URL`]: `https://${internalName(environment, 'dbwriter')}`,
      [`${prefix}_REMOTE_DBWRITER_HOST`]: regionalDbwriterName(environment, other),
    }),
    ...(role === 'webhead' && hasGenerators(environment)
      ? { WEBHEAD_MYSQL_CONFIRMATIONS_PER_ADDRESS_MAX: LOAD_TEST_CONFIRMATIONS_PER_ADDRESS }
      : {}),
  };
}
