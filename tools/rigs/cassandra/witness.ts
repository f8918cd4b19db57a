/**
 * Adds and removes the replicas on a test cluster's witness. The witness is a Cassandra node in a third region. It
 * preserves a quorum for the globally unique rows (`picl_claims`) when one of the two main regions is lost.
 */

import { type Replication, replicationOf, systemReplication } from '../../../app/cassandra/admin/cluster-plan.ts';
import { networkTopologyClause } from '../../../app/cassandra/admin/replication.ts';
import { SYSTEM_KEYSPACES } from '../../../app/cassandra/admin/steps/system-keyspaces.ts';
import { decommission } from './management.ts';
import type { TestClusterDescription } from './plan.ts';
import { changeSchema } from './schema.ts';

/**
 * Adds replicas on the witness, which must be up. No data has to be streamed to the witness: earlier writes are on at
 * least four of the six other nodes, so any quorum of four out of seven includes a node that has them.
 */
export function addReplicas(description: TestClusterDescription): Promise<void> {
  return setReplication(description, [...description.regions, description.witness]);
}

/**
 * Decommissions the witness and then removes its replicas. The order matters, because Cassandra requires `system_auth`
 * replicas in every data center that has a node. The witness's process keeps running.
 */
export async function removeReplicas(description: TestClusterDescription): Promise<void> {
  for (const node of description.witness.nodes) await decommission(node);
  await setReplication(description, description.regions);
}

function setReplication(
  description: TestClusterDescription,
  regions: TestClusterDescription['regions'],
): Promise<void> {
  const plan = { name: description.clusterName, dataCentres: regions, nodes: regions.flatMap(({ nodes }) => nodes) };
  const keyspaces: readonly (readonly [string, Replication])[] = [
    ...SYSTEM_KEYSPACES.map((name) => [name, systemReplication(plan)] as const),
    ['picl_claims', replicationOf(plan, 'picl_claims')],
  ];
  const statements = keyspaces.map(
    ([name, replication]) => `ALTER KEYSPACE ${name} WITH replication = ${networkTopologyClause(replication)}`,
  );
  return changeSchema(description, statements, { regions });
}
