/** What a test ring is: its regions, its nodes and where they are reached. */

import { CQL_PORT, HEALTH_PORT, MANAGEMENT_PORT, STORAGE_PORT } from '../../../lib/ports.ts';

export interface RingNode {
  /** As in an environment: ring-1, ring-2 and so on. */
  readonly name: string;
  readonly dataCentre: string;
  readonly rack: string;
  readonly address: string;
  readonly cqlPort: number;
  readonly storagePort: number;
  readonly healthPort: number;
  /** Where Jolokia answers. */
  readonly managementUrl: string;
  readonly seed: boolean;
}

export interface RingRegion {
  readonly name: string;
  /** A witness has claims only. */
  readonly holds: 'everything' | 'claims';
  readonly replicationFactor: number;
  readonly nodes: readonly RingNode[];
  /** Where the dbwriters of a region that serves keep its journal. */
  readonly journal?: string;
}

/** What is in the file that `picl-idp cluster init --ring` reads. */
export interface RingDescription {
  readonly clusterName: string;
  /** Which of the rings of this machine it is: its addresses and its network are named for it. */
  readonly slot: number;
  /** The Unix socket of the process that starts and stops the nodes. */
  readonly supervisor: string;
  /** Secrets lie in it as in Secrets Manager, for example `ring-role/dbwriter.json`. */
  readonly secretsFolder: string;
  /** Each node has a folder of its name in it, with `data` and `conf`. */
  readonly nodesFolder: string;
  /** Each node that was backed up has a folder of its name in it. */
  readonly backupsFolder: string;
  readonly accountsHost: string;
  /** Those of the ring as it begins. */
  readonly regions: readonly RingRegion[];
  /** A region more, which may come and go. */
  readonly witness: RingRegion;
  /** One more node for each rack of the first region: they have a network and secrets, and no part in the ring. */
  readonly spares: readonly RingNode[];
}

/** Of the public URL of all services on a test ring. */
export const ACCOUNTS_HOST = 'accounts.example:9000';

/** Rings on one machine at once, each with addresses of its own. */
export const SLOTS_MAX = 20;
const SLOT_WIDTH = 10;

type RegionPlace = Pick<RingRegion, 'name' | 'holds'> & { readonly zones: readonly string[] };

/** The regions whose services use the ring. */
const SERVING: readonly RegionPlace[] = [
  { name: 'us-east-1', holds: 'everything', zones: ['use1-az1', 'use1-az2', 'use1-az4'] },
  { name: 'us-west-2', holds: 'everything', zones: ['usw2-az1', 'usw2-az2', 'usw2-az3'] },
];
const WITNESS: RegionPlace = { name: 'us-east-2', holds: 'claims', zones: ['use2-az1'] };

/**
 * Addresses are of 198.18.0.0/15, which is set aside for tests of networks and belongs to nobody.
 * @param slot which of the rings of this machine; 0 has 198.18.1.1, 198.18.2.1 and so on.
 * @param nodesPerRegion of the regions that serve, from 1 to 3; the witness has one.
 */
export function planRegions(
  slot: number,
  nodesPerRegion: number,
): Pick<RingDescription, 'regions' | 'witness' | 'spares'> {
  const regions = SERVING.map((place, index) =>
    planRegion(place, { network: slot * SLOT_WIDTH + index + 1, before: index * nodesPerRegion, nodesPerRegion }),
  );
  const before = SERVING.length * nodesPerRegion;
  const network = slot * SLOT_WIDTH + SERVING.length + 1;
  const spares = (regions[0]?.nodes ?? []).map((mate, index) => {
    const address = mate.address.replace(/\d+$/, String(nodesPerRegion + index + 1));
    return {
      ...mate,
      name: `ring-${before + index + 2}`,
      address,
      managementUrl: managementUrlOf(address),
      seed: false,
    };
  });
  return { regions, witness: planRegion(WITNESS, { network, before, nodesPerRegion: 1 }), spares };
}

function managementUrlOf(address: string): string {
  return `http://${address}:${MANAGEMENT_PORT}`;
}

interface RegionNumbers {
  /** Third part of its addresses. */
  readonly network: number;
  /** Nodes of the regions before this one. */
  readonly before: number;
  readonly nodesPerRegion: number;
}

function planRegion(
  { name, holds, zones }: RegionPlace,
  { network, before, nodesPerRegion }: RegionNumbers,
): RingRegion {
  const nodes = zones.slice(0, nodesPerRegion).map((rack, index): RingNode => {
    const address = `198.18.${network}.${index + 1}`;
    return {
      name: `ring-${before + index + 1}`,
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
export function seedsOf({ regions }: RingDescription): readonly RingNode[] {
  return regions.flatMap(({ nodes }) => nodes.filter(({ seed }) => seed));
}

/** With all nodes that may ever be members. */
export function everyRegion({ regions, witness, spares }: RingDescription): readonly RingRegion[] {
  return [...regions, witness].map((region) => ({
    ...region,
    nodes: [...region.nodes, ...spares.filter(({ dataCentre }) => dataCentre === region.name)],
  }));
}

/** The network of a region, as routes name it. */
export function networkOf({ nodes }: RingRegion): string {
  return `${nodes[0]?.address.replace(/\d+$/, '0')}/24`;
}

/** Addresses of the link between a slot's hub and the ring's user. */
export function meetingAddresses(slot: number): { readonly hub: string; readonly user: string } {
  const network = `198.18.${slot * SLOT_WIDTH}`;
  return { hub: `${network}.254`, user: `${network}.1` };
}

const RING_TOKENS = 2n ** 64n;
const LEAST_TOKEN = -(2n ** 63n);
/** Two nodes must not have the same token. */
const SHIFT_OF_A_REGION = 1000n;

/** The node's one token: evenly spaced within its region, a little aside from the other regions' tokens. */
export function initialToken(regions: readonly RingRegion[], name: string): string {
  for (const [index, { nodes, replicationFactor: racks }] of regions.entries()) {
    const place = nodes.findIndex((node) => node.name === name);
    if (place < 0) continue;
    // A spare is across the ring from the other node of its rack.
    const offset = (RING_TOKENS / BigInt(racks)) * BigInt(place % racks) + (place < racks ? 0n : RING_TOKENS / 2n + 1n);
    const token = LEAST_TOKEN + (offset % RING_TOKENS) + SHIFT_OF_A_REGION * BigInt(index + 1);
    return String(token);
  }
  throw new RangeError(`the ring has no node ${name}`);
}
