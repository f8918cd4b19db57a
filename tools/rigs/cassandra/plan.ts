/**
 * The topology of the local Cassandra test cluster: its regions, nodes, IP addresses and tokens. Two serving regions
 * hold all data. An optional third region, the witness, holds only the claims (globally unique rows).
 */

import { CQL_PORT, HEALTH_PORT, MANAGEMENT_PORT, STORAGE_PORT } from '../../../lib/model/ports.ts';

export interface TestNode {
  /** The node's name, as on AWS: ring-1, ring-2 and so on. */
  readonly name: string;
  readonly dataCentre: string;
  readonly rack: string;
  readonly address: string;
  readonly cqlPort: number;
  readonly storagePort: number;
  readonly healthPort: number;
  /** The Jolokia endpoint. */
  readonly managementUrl: string;
  readonly seed: boolean;
}

export interface TestRegion {
  readonly name: string;
  /** The data that the region replicates. */
  readonly holds: 'everything' | 'claims';
  readonly replicationFactor: number;
  readonly nodes: readonly TestNode[];
  /** Where a serving region logs the account changes that a restore must not undo. */
  readonly journal?: string;
}

/** The contents of the file that `picl-idp cluster init --ring` reads. */
export interface TestClusterDescription {
  readonly clusterName: string;
  /** The cluster's index on this host, which determines its addresses and namespace names. */
  readonly slot: number;
  /** The Unix socket of the process that starts and stops the nodes. */
  readonly supervisor: string;
  /** Holds secrets under their Secrets Manager names, for example `ring-role/dbwriter.json`. */
  readonly secretsFolder: string;
  /** Holds one directory per node, with `data` and `conf`. */
  readonly nodesFolder: string;
  /** Holds one directory per backed-up node. */
  readonly backupsFolder: string;
  readonly accountsHost: string;
  /** Whether the nodes run with production's settings and delays, instead of those of a quick start. */
  readonly productionDelays: boolean;
  /** The initial regions. */
  readonly regions: readonly TestRegion[];
  /** An extra region that tests can add and remove. */
  readonly witness: TestRegion;
  /** One spare node per rack of the first region. Spares have a namespace and secrets, but are not cluster members. */
  readonly spares: readonly TestNode[];
}

/** The host in the public URL of all test services. */
export const ACCOUNTS_HOST = 'accounts.example:9000';

/** Maximum concurrent clusters per host. */
export const MAX_SLOTS = 20;
/** The number of /24 networks reserved for each cluster. */
const SLOT_WIDTH = 10;

type RegionSpec = Pick<TestRegion, 'name' | 'holds'> & { readonly zones: readonly string[] };

/** The regions that run services. */
const SERVING_REGIONS: readonly RegionSpec[] = [
  { name: 'us-east-1', holds: 'everything', zones: ['use1-az1', 'use1-az2', 'use1-az4'] },
  { name: 'us-west-2', holds: 'everything', zones: ['usw2-az1', 'usw2-az2', 'usw2-az3'] },
];
const WITNESS: RegionSpec = { name: 'us-east-2', holds: 'claims', zones: ['use2-az1'] };

/**
 * Plans the nodes, with addresses from 198.18.0.0/15, the range reserved for network testing.
 * @param slot the cluster's index on this host. Slot 0 uses 198.18.1.1, 198.18.2.1 and so on.
 * @param nodesPerRegion 1 to 3 nodes per serving region. The witness always has one.
 */
export function planRegions(
  slot: number,
  nodesPerRegion: number,
): Pick<TestClusterDescription, 'regions' | 'witness' | 'spares'> {
  const regions = SERVING_REGIONS.map((spec, index) =>
    planRegion(spec, {
      network: slot * SLOT_WIDTH + index + 1,
      precedingNodes: index * nodesPerRegion,
      nodesPerRegion,
    }),
  );
  const precedingNodes = SERVING_REGIONS.length * nodesPerRegion;
  const network = slot * SLOT_WIDTH + SERVING_REGIONS.length + 1;
  const spares = (regions[0]?.nodes ?? []).map((rackPeer, index) => {
    const address = rackPeer.address.replace(/\d+$/, String(nodesPerRegion + index + 1));
    return {
      ...rackPeer,
      // Spares are numbered after the serving nodes and the witness.
      name: `ring-${precedingNodes + index + 2}`,
      address,
      managementUrl: managementUrlOf(address),
      seed: false,
    };
  });
  return { regions, witness: planRegion(WITNESS, { network, precedingNodes, nodesPerRegion: 1 }), spares };
}

function managementUrlOf(address: string): string {
  return `http://${address}:${MANAGEMENT_PORT}`;
}

interface RegionLayout {
  /** The third octet of the region's addresses. */
  readonly network: number;
  /** The number of nodes in earlier regions. */
  readonly precedingNodes: number;
  readonly nodesPerRegion: number;
}

function planRegion(
  { name, holds, zones }: RegionSpec,
  { network, precedingNodes, nodesPerRegion }: RegionLayout,
): TestRegion {
  const nodes = zones.slice(0, nodesPerRegion).map((rack, index): TestNode => {
    const address = `198.18.${network}.${index + 1}`;
    return {
      name: `ring-${precedingNodes + index + 1}`,
      dataCentre: name,
      rack,
      address,
      cqlPort: CQL_PORT,
      storagePort: STORAGE_PORT,
      healthPort: HEALTH_PORT,
      managementUrl: managementUrlOf(address),
      seed: holds === 'everything',
    };
  });
  return { name, holds, replicationFactor: nodes.length, nodes };
}

/** The seeds, which all nodes contact first. */
export function seedsOf({ regions }: TestClusterDescription): readonly TestNode[] {
  return regions.flatMap(({ nodes }) => nodes.filter(({ seed }) => seed));
}

/** Returns all regions, including the witness and the spare nodes. */
export function allRegions({ regions, witness, spares }: TestClusterDescription): readonly TestRegion[] {
  return [...regions, witness].map((region) => ({
    ...region,
    nodes: [...region.nodes, ...spares.filter(({ dataCentre }) => dataCentre === region.name)],
  }));
}

/** Returns a region's CIDR block. */
export function regionCidr({ nodes }: TestRegion): string {
  return `${nodes[0]?.address.replace(/\d+$/, '0')}/24`;
}

/**
 * Returns the IP addresses at both ends of the link from the test process (`user`) to the network namespace that routes
 * between the nodes (`hub`).
 */
export function hubLinkAddresses(slot: number): { readonly hub: string; readonly user: string } {
  const network = `198.18.${slot * SLOT_WIDTH}`;
  return { hub: `${network}.254`, user: `${network}.1` };
}

const TOKEN_RANGE = 2n ** 64n;
const MIN_TOKEN = -(2n ** 63n);
/** The token offset between regions, because no two nodes may have the same token. */
const REGION_TOKEN_OFFSET = 1000n;

/** Returns the node's single token. Tokens are evenly spaced within a region, with a small offset per region. */
export function initialToken(regions: readonly TestRegion[], name: string): string {
  for (const [index, { nodes, replicationFactor: racks }] of regions.entries()) {
    const position = nodes.findIndex((node) => node.name === name);
    if (position < 0) continue;
    // A spare's token is half the token range away from the other node in its rack.
    const offset =
      (TOKEN_RANGE / BigInt(racks)) * BigInt(position % racks) + (position < racks ? 0n : TOKEN_RANGE / 2n + 1n);
    const token = MIN_TOKEN + (offset % TOKEN_RANGE) + REGION_TOKEN_OFFSET * BigInt(index + 1);
    return String(token);
  }
  throw new RangeError(`the cluster has no node ${name}`);
}
