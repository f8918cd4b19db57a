/** Raises a new data center's replication factor one replica at a time, so that every quorum sees earlier LWTs. */

import {
  KEYSPACES,
  type Replication,
  replicationOf,
  systemReplication,
} from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { networkTopologyClause, readReplication } from '../../../../app/cassandra/admin/replication.ts';
import { SYSTEM_KEYSPACES } from '../../../../app/cassandra/admin/steps/system-keyspaces.ts';
import { awaitAgreement } from '../../../../app/storage/cassandra/schema-agreement.ts';
import type { OperationContext } from '../operation.ts';

/**
 * Returns the keyspaces that have fewer replicas in the data center than planned. `has` is a keyspace's current
 * replication in all data centers.
 */
async function findUnderReplicated({ plan, session }: OperationContext, dataCentre: string) {
  const plannedByKeyspace = new Map<string, Replication>([
    ...SYSTEM_KEYSPACES.map((name) => [name, systemReplication(plan)] as const),
    ...KEYSPACES.map((name) => [name, replicationOf(plan, name)] as const),
  ]);
  const keyspaces = await Promise.all(
    [...plannedByKeyspace].map(async ([name, replicas]) => {
      const current = await readReplication(session, name);
      const currentReplicas = current?.strategy === 'data-centres' ? current.replicas : undefined;
      return {
        name,
        has: currentReplicas,
        count: currentReplicas?.[dataCentre] ?? 0,
        planned: replicas[dataCentre] ?? 0,
      };
    }),
  );
  return keyspaces.flatMap(({ has: currentReplicas, ...keyspace }) =>
    currentReplicas !== undefined && keyspace.count < keyspace.planned ? [{ ...keyspace, has: currentReplicas }] : [],
  );
}

/** Whether the data center has any replicas yet. */
export async function hasReplicas(session: Pick<CqlSession, 'read'>, dataCentre: string): Promise<boolean> {
  const replication = await readReplication(session, 'picl_claims');
  return replication?.strategy === 'data-centres' && (replication.replicas[dataCentre] ?? 0) > 0;
}

/**
 * Adds replicas until the data center has the planned number. After one replica is added, every new quorum still
 * overlaps every old quorum, so the empty replica hides no data. That may not hold for two empty replicas, so each is
 * repaired before the next is added.
 * @param repair repairs the data center.
 */
export async function addReplicas(
  context: OperationContext,
  dataCentre: string,
  repair: () => Promise<void>,
): Promise<void> {
  const { plan, session, clock } = context;
  const nodes = plan.nodes.map(({ address }) => address);
  for (;;) {
    const keyspaces = await findUnderReplicated(context, dataCentre);
    if (keyspaces.length === 0) return;
    const lowestCount = Math.min(...keyspaces.map(({ count }) => count));
    for (const { name, has: currentReplicas, count } of keyspaces.filter(
      (keyspace) => keyspace.count === lowestCount,
    )) {
      await awaitAgreement(session, { nodes, ...clock });
      const replication = networkTopologyClause({ ...currentReplicas, [dataCentre]: count + 1 });
      await session.change(`ALTER KEYSPACE ${name} WITH replication = ${replication}`);
    }
    await awaitAgreement(session, { nodes, ...clock });
    await repair();
  }
}
