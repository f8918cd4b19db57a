/** The planned topology of a Cassandra cluster: its nodes, CQL endpoints, data centers and replication factors. */

export interface CqlContact {
  /** A node's address, the load balancer's DNS name, or the local end of a port forward. */
  readonly host: string;
  readonly port: number;
  /** The name that the server certificate must match. If undefined, `host` is used. */
  readonly certificateName: string | undefined;
  /** Awaited before each connection, for example while a port forward is reopened. */
  readonly beforeConnect?: () => Promise<void>;
  /** Returns the endpoint to connect to instead of `host` and `port`, such as a tunnel. @throws StoreUnavailable */
  readonly route?: () => Promise<{ readonly host: string; readonly port: number }>;
  /** The data center to which `route` leads. */
  readonly dataCentre?: string;
}

export interface PlannedNode {
  /** For example `ring-1`. */
  readonly name: string;
  readonly dataCentre: string;
  readonly rack: string;
  readonly address: string;
  readonly cqlPort: number;
  /** Whether other nodes contact it first when they start. */
  readonly seed: boolean;
}

interface PlannedDataCentre {
  /** The region's name. */
  readonly name: string;
  /**
   * A claim is a globally unique row, such as the one that says which account owns an email address. A data center that
   * holds only claims is a witness, which preserves a quorum when a region is lost.
   */
  readonly holds: 'everything' | 'claims';
  readonly replicationFactor: number;
}

export interface ClusterPlan {
  /** The display name, for example `prod`. */
  readonly name: string;
  readonly dataCentres: readonly PlannedDataCentre[];
  /** Ordered by data center. */
  readonly nodes: readonly PlannedNode[];
}

/** Replication factor by data center name. */
export type Replication = Readonly<Record<string, number>>;

export const KEYSPACES = ['picl', 'picl_claims'] as const;
type Keyspace = (typeof KEYSPACES)[number];

/** Returns a keyspace's planned replication. A witness replicates only claims. */
export function replicationOf(plan: ClusterPlan, keyspace: Keyspace): Replication {
  const replicatingDataCenters = plan.dataCentres.filter(
    ({ holds }) => holds === 'everything' || keyspace === 'picl_claims',
  );
  return toReplication(replicatingDataCenters);
}

/** Returns the regions that serve clients, which excludes a witness. */
export function servingRegions({ dataCentres }: ClusterPlan): readonly string[] {
  return dataCentres.filter(({ holds }) => holds === 'everything').map(({ name }) => name);
}

/** System keyspaces are replicated to every data center, so that a partitioned region can still authenticate. */
export function systemReplication({ dataCentres }: ClusterPlan): Replication {
  return toReplication(dataCentres);
}

function toReplication(dataCentres: readonly PlannedDataCentre[]): Replication {
  return Object.fromEntries(dataCentres.map(({ name, replicationFactor }) => [name, replicationFactor]));
}

/**
 * Returns the nodes in start order, in groups of at most `maxGroupSize` that may start together. The order is region by
 * region and round-robin across racks, with seeds first.
 * The first node starts alone, because the others discover the cluster through it. Each non-seed also starts alone,
 * because it chooses its tokens based on the existing nodes' tokens. Two nodes that start together could choose the
 * same tokens.
 */
export function groupByStartOrder(
  { dataCentres, nodes }: ClusterPlan,
  maxGroupSize: number,
): readonly (readonly PlannedNode[])[] {
  const ordered = dataCentres.flatMap(({ name }) =>
    interleaveRacks(nodes.filter(({ dataCentre }) => dataCentre === name)),
  );
  const [first, ...remainingNodes] = ordered;
  if (first === undefined) return [];
  const groups: PlannedNode[][] = [[first]];
  let currentGroup: PlannedNode[] = [];
  for (const node of remainingNodes) {
    // Consecutive seeds share a group until it is full. A new group is added empty, and then filled in place.
    if (currentGroup.length === 0 || currentGroup.length === maxGroupSize || !node.seed) {
      currentGroup = [];
      groups.push(currentGroup);
    }
    currentGroup.push(node);
    // A non-seed node starts alone, so close its group.
    if (!node.seed) currentGroup = [];
  }
  return groups;
}

function interleaveRacks(nodes: readonly PlannedNode[]): readonly PlannedNode[] {
  const seedsFirst = [...nodes.filter(({ seed }) => seed), ...nodes.filter(({ seed }) => !seed)];
  const racks = [...Map.groupBy(seedsFirst, ({ rack }) => rack).values()];
  const rounds = Math.max(0, ...racks.map(({ length }) => length));
  return Array.from({ length: rounds }, (_, round) => racks.flatMap((rack) => rack[round] ?? [])).flat();
}

/** Returns how many replicas remain without a data center, and how many a SERIAL quorum needs. */
export function serialMajority(
  replication: Replication,
  lostDataCenter: string,
): { readonly left: number; readonly needed: number } {
  const totalReplicas = Object.values(replication).reduce((sum, count) => sum + count, 0);
  return { left: totalReplicas - (replication[lostDataCenter] ?? 0), needed: Math.floor(totalReplicas / 2) + 1 };
}
