/** Checks that each Cassandra node is in its planned data center and rack, and has unique tokens. */

import type { ClusterPlan } from './cluster-plan.ts';
import type { CqlSession } from './cql-session.ts';

interface LocationError {
  readonly what: string;
  readonly remedy: string;
}

/**
 * Reports misplaced nodes, unplanned nodes and duplicate tokens. Planned nodes that have not joined yet are ignored.
 */
export async function findLocationErrors(
  session: Pick<CqlSession, 'read'>,
  { nodes }: ClusterPlan,
): Promise<readonly LocationError[]> {
  const local = await session.read('SELECT broadcast_address AS address, data_center, rack, tokens FROM system.local');
  const peers = await session.read('SELECT peer AS address, data_center, rack, tokens FROM system.peers_v2');
  const rows = [...local, ...peers];
  const misplaced = rows.flatMap((row): readonly LocationError[] => {
    const address = String(row['address']);
    const node = nodes.find((planned) => planned.address === address);
    if (node === undefined) {
      return [
        {
          what: `the cluster has an unplanned node at ${address}`,
          remedy: 'add it to the configuration, or remove it with nodetool decommission',
        },
      ];
    }
    const actual = `data center ${row['data_center']}, rack ${row['rack']}`;
    const expected = `data center ${node.dataCentre}, rack ${node.rack}`;
    if (actual === expected) return [];
    const what = `${node.name} at ${address} is in ${actual}, expected ${expected}`;
    return [{ what, remedy: 'a node cannot move: configure its actual location' }];
  });
  return [...misplaced, ...findDuplicateTokens(rows)];
}

/** Returns the addresses of peers without tokens. Such a peer is still joining, or lost its tokens in a collision. */
export async function nodesWithoutTokens(session: Pick<CqlSession, 'read'>): Promise<readonly string[]> {
  const peers = await session.read('SELECT peer AS address, tokens FROM system.peers_v2');
  return peers
    .filter(({ tokens }) => !Array.isArray(tokens) || tokens.length === 0)
    .map(({ address }) => String(address));
}

/** Reports two nodes with the same token. One of them then owns it, and the other has no data. */
function findDuplicateTokens(rows: Awaited<ReturnType<CqlSession['read']>>): readonly LocationError[] {
  const ownerByToken = new Map<string, string>();
  for (const { address, tokens } of rows) {
    for (const token of Array.isArray(tokens) ? tokens : []) {
      const existingOwner = ownerByToken.get(String(token));
      if (existingOwner !== undefined) {
        return [
          {
            what: `the Cassandra nodes at ${existingOwner} and ${address} have the same tokens, so one of them owns no data`,
            remedy: 'if the cluster has no accounts yet, start it again on new volumes, one node at a time',
          },
        ];
      }
      ownerByToken.set(String(token), String(address));
    }
  }
  return [];
}
