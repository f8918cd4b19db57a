/** Computes which Cassandra quorums survive an outage. */

import type { CassandraNodeLayout } from '../../../cli/topology/cassandra.ts';
import { allowsPort } from '../../../cli/topology/flows.ts';
import type { Topology } from '../../../cli/topology/model.ts';

const STORAGE_PORT = 7000;

/** The failed zones, regions and links. */
export interface Outage {
  readonly zones?: readonly string[];
  readonly regions?: readonly string[];
  /** Pairs of regions that cannot reach each other, in either direction. */
  readonly links?: readonly (readonly [string, string])[];
}

/** The consistency levels that a region can still reach. */
interface Quorums {
  /** LOCAL_QUORUM, used for everything except claims. */
  readonly localQuorum: boolean;
  /** SERIAL, used for claims: creating and deleting accounts and setting passwords. */
  readonly serial: boolean;
}

/**
 * Returns the remaining quorums of each surviving serving region. Assumes that all racks of a region hold equally many
 * replicas, which `regions/rules` enforces.
 * @param flows the allowed connections. Two regions need internode flows to form a quorum together.
 */
export function quorumsAfter(
  nodes: readonly CassandraNodeLayout[],
  flows: Topology['flows'],
  { zones = [], regions = [], links = [] }: Outage,
): Readonly<Record<string, Quorums>> {
  const byCentre = Map.groupBy(nodes, ({ dataCentre }) => dataCentre);
  const centres = [...byCentre.keys()];
  const replicasLeft = (centre: string) => {
    const own = byCentre.get(centre) ?? [];
    const racks = new Set(own.map(({ rack }) => rack));
    const racksLeft = new Set(own.filter(({ zone }) => !zones.includes(zone)).map(({ rack }) => rack));
    return regions.includes(centre) ? 0 : (replicasOf(own) * racksLeft.size) / racks.size;
  };
  const isLinked = (here: string, there: string) =>
    here === there ||
    (!links.some((link) => link.includes(here) && link.includes(there)) &&
      canConnect(byCentre.get(here), byCentre.get(there), flows) &&
      canConnect(byCentre.get(there), byCentre.get(here), flows));
  const all = centres.map((centre) => replicasOf(byCentre.get(centre) ?? [])).reduce((sum, count) => sum + count, 0);
  const serving = centres.filter((centre) => byCentre.get(centre)?.every((node) => !node.holdsClaimsOnly));
  return Object.fromEntries(
    serving
      .filter((centre) => !regions.includes(centre))
      .map((centre) => {
        const reached = centres.filter((other) => isLinked(centre, other)).map(replicasLeft);
        const localQuorum = replicasLeft(centre) >= majority(replicasOf(byCentre.get(centre) ?? []));
        return [centre, { localQuorum, serial: reached.reduce((sum, count) => sum + count, 0) >= majority(all) }];
      }),
  );
}

function canConnect(
  from: readonly CassandraNodeLayout[] = [],
  to: readonly CassandraNodeLayout[] = [],
  flows: Topology['flows'],
): boolean {
  return from.every(({ group: here }) =>
    to.every(({ group: there }) =>
      flows.some((flow) => flow.from === here && flow.to === there && allowsPort(flow, STORAGE_PORT)),
    ),
  );
}

function replicasOf([first]: readonly CassandraNodeLayout[]): number {
  return first?.replicationFactor ?? 0;
}

function majority(replicas: number): number {
  return Math.floor(replicas / 2) + 1;
}
