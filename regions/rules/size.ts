/**
 * Validation rules for region counts, instance ("machine") counts and types, and OpenSearch sizes. Each `check` returns
 * its violations. A location is a configuration value together with its path (`at`) for error messages.
 */

import { INSTANCE_TYPES, type InstanceTypeFacts, SEARCH_VOLUMES_GIB_MAX } from '../aws-facts.ts';
import { servingRegions } from '../derived.ts';
import { REGION_CIDR, ROLLING_DEPLOY_PERCENT, usableAddresses } from '../network-plan.ts';
import type { ClusterSize, Environment } from '../schema.ts';
import { type Breach, type Candidates, type Rule, twoRegionsLocations } from './rule.ts';

/** One instance must remain if another fails. */
const INSTANCES_MIN = 2;
/** Enough for Node, the operating system and the agents on every instance. */
const MEMORY_MIN_GIB = 2;
/** Cassandra's heap uses half of the memory. Most of the rest is page cache. */
const CASSANDRA_MEMORY_MIN_GIB = 8;

/** The free addresses that an internal load balancer needs in each subnet of its service. */
const LOAD_BALANCER_ADDRESSES = 8;

export const SIZE_RULES: readonly Rule[] = [
  {
    id: 'region-count',
    rule: 'there must be one or two serving regions, or two serving regions followed by the witness region',
    check: (candidates) =>
      twoRegionsLocations(candidates)
        .filter(({ environment: { regions }, twoRegions: { witness } }) =>
          'region' in witness ? regions.length !== 3 : regions.length > 2,
        )
        .map(({ label, environment }) => ({ path: `${label}.regions`, got: regionNames(environment) })),
  },
  {
    id: 'one-machine-one-region',
    rule: 'a oneMachine environment must have exactly one region',
    check: ({ locations }) =>
      locations
        .filter(({ environment }) => environment.kind === 'box' && environment.regions.length > 1)
        .map(({ at, environment }) => ({ path: `${at}.regions`, got: regionNames(environment) })),
  },
  {
    id: 'one-machine-no-ring',
    rule: 'a oneMachine environment uses a local database and must have no Cassandra nodes',
    check: ({ locations }) =>
      locations.flatMap(({ at, environment }) =>
        environment.regions.flatMap(({ ringNodes }, index) =>
          environment.kind === 'box' && ringNodes.length > 0
            ? [{ path: `${at}.regions[${index}].ringNodes`, got: ringNodes.map(({ name }) => name) }]
            : [],
        ),
      ),
  },
  {
    id: 'machines-bounds',
    rule: 'machinesMin must not exceed machinesMax',
    check: (candidates) =>
      clusterLocations(candidates)
        .filter(({ size }) => size.machinesMin > size.machinesMax)
        .map(({ at, size }) => ({
          path: `${at}.machinesMin`,
          got: size.machinesMin,
          allowed: `at most ${size.machinesMax}`,
        })),
  },
  {
    id: 'machines-fit-subnet',
    // Auto Scaling moves a group into the zones that still work.
    rule: 'each subnet must hold the whole group during a rolling deploy',
    check: (candidates) =>
      clusterLocations(candidates).flatMap(({ at, environment, size }) => {
        const ranges = servingRegions(environment).flatMap(({ cidr }) => (REGION_CIDR.test(cidr) ? cidr : []));
        const sharesSubnet = /\.(keysigner|dbwriter)$/.test(at);
        const addresses = Math.min(...ranges.map(usableAddresses)) - (sharesSubnet ? LOAD_BALANCER_ADDRESSES : 0);
        const instancesMax = Math.floor((100 * addresses) / ROLLING_DEPLOY_PERCENT);
        const allowed = `at most ${instancesMax}, or use a larger cidr`;
        return size.machinesMax > instancesMax ? [{ path: `${at}.machinesMax`, got: size.machinesMax, allowed }] : [];
      }),
  },
  {
    id: 'machines-two',
    rule: `a cluster needs at least ${INSTANCES_MIN} instances`,
    check: (candidates) =>
      clusterLocations(candidates)
        .filter(({ size }) => size.machinesMin < INSTANCES_MIN)
        .map(({ at, size }) => ({ path: `${at}.machinesMin`, got: size.machinesMin })),
  },
  {
    id: 'machines-each-zone',
    rule: 'keepsData requires an instance of each service in every zone',
    check: (candidates) =>
      clusterLocations(candidates).flatMap(({ at, environment, size }) => {
        const zoneCount = Math.max(...servingRegions(environment).map((region) => region.zones.length));
        return environment.keepsData && size.machinesMin >= INSTANCES_MIN && size.machinesMin < zoneCount
          ? [{ path: `${at}.machinesMin`, got: size.machinesMin, allowed: `at least ${zoneCount}` }]
          : [];
      }),
  },
  {
    id: 'log-routers-two',
    rule: `keepsData requires at least ${INSTANCES_MIN} log routers`,
    check: (candidates) =>
      twoRegionsLocations(candidates)
        .filter(
          ({ environment, twoRegions }) => environment.keepsData && twoRegions.logRouters.machines < INSTANCES_MIN,
        )
        .map(({ at, twoRegions }) => ({ path: `${at}.logRouters.machines`, got: twoRegions.logRouters.machines })),
  },
  {
    id: 'generators-apart',
    rule: 'an environment with keepsData must not have load generators',
    check: (candidates) =>
      twoRegionsLocations(candidates)
        .filter(({ environment, twoRegions }) => environment.keepsData && twoRegions.generators !== undefined)
        .map(({ at, twoRegions }) => ({ path: `${at}.generators`, got: twoRegions.generators })),
  },
  {
    id: 'instance-type-known',
    rule: 'the instance type must be a supported one',
    check: (candidates) =>
      instanceTypeLocations(candidates)
        .filter(({ facts }) => facts === undefined)
        .map(({ path, type }) => ({ path, got: type, allowed: supportedTypesLike(type) })),
  },
  {
    id: 'instance-type-arm64',
    rule: 'the instance type must be arm64, like the images',
    check: (candidates) =>
      instanceTypeLocations(candidates)
        .filter(({ facts }) => facts !== undefined && facts.architecture !== 'arm64')
        .map(({ path, type, facts }) => ({ path, got: type, allowed: `not ${facts?.architecture}` })),
  },
  {
    id: 'instance-type-memory',
    rule: `an instance needs at least ${MEMORY_MIN_GIB} GiB of memory, and a Cassandra node ${CASSANDRA_MEMORY_MIN_GIB} GiB`,
    check: (candidates) =>
      instanceTypeLocations(candidates).flatMap(({ path, type, facts, memoryMinGiB }): readonly Breach[] =>
        facts !== undefined && facts.memoryGiB < memoryMinGiB
          ? [{ path, got: type, allowed: `not ${facts.memoryGiB} GiB` }]
          : [],
      ),
  },
  {
    id: 'search-type-known',
    rule: 'the OpenSearch instance type must be a supported one',
    check: (candidates) =>
      twoRegionsLocations(candidates)
        .filter(({ twoRegions }) => SEARCH_VOLUMES_GIB_MAX[twoRegions.search.instanceType] === undefined)
        .map(({ at, twoRegions }) => ({
          path: `${at}.search.instanceType`,
          got: twoRegions.search.instanceType,
          allowed: Object.keys(SEARCH_VOLUMES_GIB_MAX).join(', '),
        })),
  },
  {
    id: 'search-volume',
    rule: 'the OpenSearch volume must not exceed the limit of its instance type',
    check: (candidates) =>
      twoRegionsLocations(candidates).flatMap(({ at, twoRegions: { search } }) => {
        const max = SEARCH_VOLUMES_GIB_MAX[search.instanceType];
        return max !== undefined && search.volumeGiB > max
          ? [{ path: `${at}.search.volumeGiB`, got: search.volumeGiB, allowed: `at most ${max}` }]
          : [];
      }),
  },
  {
    id: 'search-machines-even',
    rule: 'OpenSearch must have one instance, or a number that divides evenly over two or three zones',
    check: (candidates) =>
      twoRegionsLocations(candidates)
        .filter(
          ({ twoRegions: { search } }) => search.machines > 1 && search.machines % 2 > 0 && search.machines % 3 > 0,
        )
        .map(({ at, twoRegions }) => ({ path: `${at}.search.machines`, got: twoRegions.search.machines })),
  },
  {
    id: 'search-machines-two',
    rule: 'keepsData requires OpenSearch instances in at least two zones',
    check: (candidates) =>
      twoRegionsLocations(candidates)
        .filter(({ environment, twoRegions }) => environment.keepsData && twoRegions.search.machines < INSTANCES_MIN)
        .map(({ at, twoRegions }) => ({ path: `${at}.search.machines`, got: twoRegions.search.machines })),
  },
];

function regionNames({ regions }: Environment): readonly string[] {
  return regions.map(({ name }) => name);
}

interface ClusterLocation {
  readonly at: string;
  readonly environment: Environment;
  readonly size: ClusterSize;
}

function clusterLocations(candidates: Candidates): readonly ClusterLocation[] {
  return twoRegionsLocations(candidates).flatMap(({ at, environment, twoRegions: { clusters, sync } }) => [
    ...Object.entries(clusters).map(([name, size]) => ({ at: `${at}.clusters.${name}`, environment, size })),
    ...(sync === undefined ? [] : [{ at: `${at}.sync`, environment, size: sync }]),
  ]);
}

interface InstanceTypeLocation {
  readonly path: string;
  readonly type: string;
  readonly facts: InstanceTypeFacts | undefined;
  readonly memoryMinGiB: number;
}

function instanceTypeLocations(candidates: Candidates): readonly InstanceTypeLocation[] {
  const singleInstanceTypes = candidates.locations.flatMap(({ at, environment: { kind, shape } }) =>
    kind === 'box' ? [instanceTypeLocation(`${at}.shape.oneMachine`, shape.oneMachine, MEMORY_MIN_GIB)] : [],
  );
  const clusterTypes = clusterLocations(candidates).map(({ at, size }) =>
    instanceTypeLocation(at, size, MEMORY_MIN_GIB),
  );
  const otherTypes = twoRegionsLocations(candidates).flatMap(
    ({ at, twoRegions: { logRouters, ring, witness, generators } }) => [
      instanceTypeLocation(`${at}.logRouters`, logRouters, MEMORY_MIN_GIB),
      instanceTypeLocation(`${at}.ring`, ring, CASSANDRA_MEMORY_MIN_GIB),
      ...('region' in witness ? [instanceTypeLocation(`${at}.witness`, witness, CASSANDRA_MEMORY_MIN_GIB)] : []),
      ...(generators ? [instanceTypeLocation(`${at}.generators`, generators, MEMORY_MIN_GIB)] : []),
    ],
  );
  return [...singleInstanceTypes, ...clusterTypes, ...otherTypes];
}

function instanceTypeLocation(
  at: string,
  { instanceType }: { instanceType: string },
  memoryMinGiB: number,
): InstanceTypeLocation {
  return { path: `${at}.instanceType`, type: instanceType, facts: INSTANCE_TYPES[instanceType], memoryMinGiB };
}

/** Lists the sizes of the type's family, or the families if that one is not supported. */
function supportedTypesLike(type: string): string {
  const familyOf = (name: string) => name.split('.')[0];
  const types = Object.keys(INSTANCE_TYPES).filter((name) => INSTANCE_TYPES[name]?.architecture === 'arm64');
  const sameFamily = types.filter((name) => familyOf(name) === familyOf(type));
  return sameFamily.length > 0 ? sameFamily.join(', ') : `the families ${[...new Set(types.map(familyOf))].join(', ')}`;
}
