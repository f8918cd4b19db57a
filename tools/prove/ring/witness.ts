/** A witness that joins a ring and leaves it: a third region, which has claims and logins, and by which either other region may be lost. */

import { dataCentresClause } from '../../../app/operator/cluster/replication.ts';
import { type Replication, replicationOf, systemReplication } from '../../../app/operator/cluster/ring-plan.ts';
import { SYSTEM_KEYSPACES } from '../../../app/operator/cluster/steps/system-keyspaces.ts';
import { decommission } from './management.ts';
import type { RingDescription } from './plan.ts';
import { changeSchema } from './schema.ts';

/**
 * Gives the witness, which runs and is seen by all, its replicas. It holds none of the rows that were there before, and need not: each
 * four of the seven have one of any four of the six.
 */
export function addReplicas(description: RingDescription): Promise<void> {
  return replicate(description, [...description.regions, description.witness]);
}

/** Has the node leave the ring, and takes its replicas away after: Cassandra keeps logins wherever there is a node. It still runs then. */
export async function removeReplicas(description: RingDescription): Promise<void> {
  for (const node of description.witness.nodes) await decommission(node);
  await replicate(description, description.regions);
}

function replicate(description: RingDescription, regions: RingDescription['regions']): Promise<void> {
  const plan = { name: description.clusterName, dataCentres: regions, nodes: regions.flatMap(({ nodes }) => nodes) };
  const keyspaces: readonly (readonly [string, Replication])[] = [
    ...SYSTEM_KEYSPACES.map((name) => [name, systemReplication(plan)] as const),
    ['picl_claims', replicationOf(plan, 'picl_claims')],
  ];
  const changes = keyspaces.map(
    ([name, replication]) => `ALTER KEYSPACE ${name} WITH replication = ${dataCentresClause(replication)}`,
  );
  return changeSchema(description, changes, { regions });
}
