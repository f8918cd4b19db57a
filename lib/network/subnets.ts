/**
 * Determines which kinds of subnet a region has, and their internet access. Most kinds are named after the service that
 * they host: `ring` is Cassandra, `search` is OpenSearch, and `box` is the single-instance deployment.
 */

import { hasGenerators, hasStore, isPrimary, isWitness, syncNodeOf } from '../../regions/derived.ts';
import { type SubnetKind, subnetsCidr } from '../../regions/network-plan.ts';
import type { Environment, Region } from '../../regions/schema.ts';

/** `internet`: a public subnet. `nat`: outbound access only. `none`: an isolated subnet. */
export type Reach = 'internet' | 'nat' | 'none';

const INTERNET_ACCESS: Readonly<Record<SubnetKind, Reach>> = {
  public: 'internet',
  webhead: 'nat',
  keysigner: 'none',
  dbwriter: 'nat',
  tokenserver: 'nat',
  ring: 'none',
  logRouter: 'none',
  search: 'none',
  endpoint: 'none',
  imageBuilder: 'internet',
  generator: 'nat',
  box: 'internet',
  mysql: 'none',
  syncstorage: 'none',
  syncdb: 'none',
};

const SERVING_REGION_KINDS: readonly SubnetKind[] = [
  'public',
  'webhead',
  'keysigner',
  'dbwriter',
  'tokenserver',
  'ring',
  'logRouter',
  'endpoint',
];

/** Maps each of a region's subnet kinds to its internet access. */
export function subnetKinds(environment: Environment, region: Region): ReadonlyMap<SubnetKind, Reach> {
  const kinds: readonly SubnetKind[] = [
    ...(environment.kind === 'box' ? (['box'] as const) : clusteredKinds(environment, region)),
    ...(environment.images === 'built' ? (['imageBuilder'] as const) : []),
  ];
  return new Map(kinds.map((kind) => [kind, INTERNET_ACCESS[kind]]));
}

/**
 * The subnet kinds in a clustered environment. The witness region has only a tie-breaking Cassandra node and VPC
 * endpoints.
 */
function clusteredKinds(environment: Environment, region: Region): readonly SubnetKind[] {
  if (isWitness(environment, region)) return ['ring', 'endpoint'];
  const kinds = [
    ...SERVING_REGION_KINDS.filter((kind) => kind !== 'ring' || hasStore(environment, 'cassandra')),
    ...(hasStore(environment, 'mysql') ? (['mysql'] as const) : []),
    ...(syncNodeOf(environment, region) ? (['syncstorage', 'syncdb'] as const) : []),
  ];
  if (!isPrimary(environment, region)) return kinds;
  return [...kinds, 'search', ...(hasGenerators(environment) ? (['generator'] as const) : [])];
}

/** The CIDR range that covers all subnets of a kind, for cross-region routes and rules. */
export function kindCidr(region: Region, kind: SubnetKind): string {
  return subnetsCidr(region.cidr, kind);
}
