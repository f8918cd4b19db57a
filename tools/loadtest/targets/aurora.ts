/** What a load test needs to know about an environment whose services use Aurora MySQL. */

import { readCluster, readGlobalDatabase } from '../../../cli/aws/rds.ts';
import { auroraClusterName } from '../../../lib/model/names.ts';
import { primaryRegion, servingStore, twoRegionsOf } from '../../../regions/derived.ts';
import type { Environment, Region } from '../../../regions/schema.ts';
import type { MeteredInstance } from './cpu.ts';

interface AuroraState {
  /** Only its dbwriters can seed accounts and add storage nodes. */
  readonly writerRegion: Region;
  /** The instances in the primary region, which gets the load. */
  readonly instances: readonly MeteredInstance[];
}

export function mysqlClassOf(environment: Environment): string | undefined {
  return servingStore(environment) === 'mysql' ? twoRegionsOf(environment).mysql?.instanceType : undefined;
}

/** @returns undefined if the services use Cassandra. */
export async function readAuroraState(environment: Environment): Promise<AuroraState | undefined> {
  const type = mysqlClassOf(environment);
  if (type === undefined) return undefined;
  const { name: region } = primaryRegion(environment);
  const database = await readGlobalDatabase(environment, region);
  const writerRegion = environment.regions.find(({ name }) => name === database?.writerRegion);
  if (writerRegion === undefined) throw new Error(`${environment.name} has no MySQL writer: deploy it first`);
  const members = (await readCluster(region, auroraClusterName(environment, region)))?.DBClusterMembers ?? [];
  const vcpus = type.endsWith('.large') ? 2 : 4 * Number(/\.(\d+)xlarge$/.exec(type)?.[1] ?? 1);
  return {
    writerRegion,
    instances: members.map(({ DBInstanceIdentifier: id = '' }) => ({
      service: 'RDS',
      region,
      id,
      role: 'mysql',
      vcpus,
    })),
  };
}
