/** Reads from an environment's templates the settings that change its traffic or the capacity of its database. */

import type { SyncDatabase } from '../../regions/shape.ts';
import { asArray, asObject, type StackResource } from '../topology/assembly.ts';
import { BOX_IDLE_TIMEOUT_SECONDS } from './assumptions.ts';

const ALB_IDLE_TIMEOUT_SECONDS = 60;

/** @returns how long the public endpoints keep an idle connection, and whether they have ECDSA certificates */
export function connectionSettings(resources: readonly StackResource[]) {
  // Caddy's certificates are ECDSA.
  if (resources.some(({ stack }) => stack.layer === 'box'))
    return { idleTimeoutSeconds: BOX_IDLE_TIMEOUT_SECONDS, hasEcdsa: true };
  const timeouts = resources
    .flatMap(({ resource }) => asArray(resource.Properties?.['LoadBalancerAttributes']).map(asObject))
    .filter(({ Key }) => Key === 'idle_timeout.timeout_seconds')
    .map(({ Value }) => Number(Value));
  return {
    idleTimeoutSeconds: Math.max(ALB_IDLE_TIMEOUT_SECONDS, ...timeouts),
    hasEcdsa: resources.some(({ resource }) => resource.Properties?.['KeyAlgorithm'] === 'EC_prime256v1'),
  };
}

export function declaredSyncDatabase(
  resources: readonly StackResource[],
): (SyncDatabase & { readonly backupDays: number }) | undefined {
  const propertiesOf = (type: string) =>
    resources.find(({ stack, resource }) => stack.layer === 'syncdb' && resource.Type === type)?.resource.Properties;
  const cluster = propertiesOf('AWS::RDS::DBCluster');
  const instance = propertiesOf('AWS::RDS::DBInstance');
  if (cluster === undefined || instance === undefined) return undefined;
  const { MinCapacity: min, MaxCapacity: max } = asObject(cluster['ServerlessV2ScalingConfiguration']);
  return {
    instanceType: String(instance['DBInstanceClass']),
    capacity: max === undefined ? undefined : { minAcus: Number(min), maxAcus: Number(max) },
    storage: cluster['StorageType'] === 'aurora-iopt1' ? 'io-optimized' : 'standard',
    backupDays: Number(cluster['BackupRetentionPeriod']),
  };
}

export function declaredBoxVolumeGib(resources: readonly StackResource[]): number | undefined {
  const volume = resources.find(({ stack, resource }) => stack.layer === 'box' && resource.Type === 'AWS::EC2::Volume');
  return volume && Number(volume.resource.Properties?.['Size']);
}
