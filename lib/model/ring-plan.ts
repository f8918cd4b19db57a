/**
 * The planned topology of an environment's Cassandra cluster (the "ring"): nodes, zones, sizes and replication factors.
 * The stacks and the operator CLI both use it. The witness is an optional third region that breaks quorum ties.
 */

import { isWitness, twoRegionsOf } from '../../regions/derived.ts';
import type { Environment, Region, RingNode, Zone } from '../../regions/schema.ts';
import { CQL_PORT } from './ports.ts';

/** The replication factor in the witness region, which has one node. */
const WITNESS_REPLICAS = 1;

interface RingNodeSize {
  readonly instanceType: string;
  readonly volumeGiB: number;
}

/** The instance type and volume size of a region's Cassandra nodes. */
export function ringNodeSize(environment: Environment, region: Region): RingNodeSize {
  const { ring, witness } = twoRegionsOf(environment);
  return isWitness(environment, region) && 'region' in witness ? witness : ring;
}

/** Returns a node's zone. @throws RangeError if the region has no such zone, which validation rules out. */
export function zoneOf(region: Region, { name, zone: zoneName }: RingNode): Zone {
  const zone = region.zones.find((candidate) => candidate.name === zoneName);
  if (zone === undefined)
    throw new RangeError(`${name} is placed in ${zoneName}, which is not a zone of ${region.name}`);
  return zone;
}

interface DataCentre {
  /** The region's name. */
  readonly name: string;
  /**
   * The data that the region stores. The witness stores only `claims`: globally unique rows that are written with LWTs.
   */
  readonly holds: 'everything' | 'claims';
  readonly replicationFactor: number;
}

/** Describes a region as a Cassandra data center. */
export function dataCentreOf(environment: Environment, region: Region): DataCentre {
  const { name } = region;
  if (isWitness(environment, region)) return { name, holds: 'claims', replicationFactor: WITNESS_REPLICAS };
  return { name, holds: 'everything', replicationFactor: twoRegionsOf(environment).ring.replicationFactor };
}

/** Describes the whole cluster, with the witness last. @throws RangeError for a single-instance environment. */
export function ringPlan(environment: Environment) {
  const { name, regions } = environment;
  return {
    name,
    dataCentres: regions.map((region) => dataCentreOf(environment, region)),
    nodes: regions.flatMap((region) =>
      region.ringNodes.map((node) => ({
        name: node.name,
        dataCentre: region.name,
        rack: zoneOf(region, node).id,
        address: node.address,
        cqlPort: CQL_PORT,
        // The witness is not a seed, so no node needs it in order to start.
        seed: node.seed && !isWitness(environment, region),
      })),
    ),
  };
}
