/** Gives a data centre that is new in a ring its replicas: one of each row at a time, so that every majority knows what was decided before. */

import { dataCentresClause, readReplication } from '../../../app/operator/cluster/replication.ts';
import {
  KEYSPACES,
  type Replication,
  replicationOf,
  systemReplication,
} from '../../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { SYSTEM_KEYSPACES } from '../../../app/operator/cluster/steps/system-keyspaces.ts';
import { awaitAgreement } from '../../../app/storage/cassandra/schema-agreement.ts';
import type { OperationContext } from '../operation.ts';

/** The keyspaces in which a data centre has fewer replicas than planned, and how each is replicated. */
async function lacking({ plan, session }: OperationContext, dataCentre: string) {
  const wanted = new Map<string, Replication>([
    ...SYSTEM_KEYSPACES.map((name) => [name, systemReplication(plan)] as const),
    ...KEYSPACES.map((name) => [name, replicationOf(plan, name)] as const),
  ]);
  const found = await Promise.all(
    [...wanted].map(async ([name, replicas]) => {
      const now = await readReplication(session, name);
      const has = now?.strategy === 'data-centres' ? now.replicas : undefined;
      return { name, has, count: has?.[dataCentre] ?? 0, planned: replicas[dataCentre] ?? 0 };
    }),
  );
  return found.flatMap(({ has, ...one }) => (has !== undefined && one.count < one.planned ? [{ ...one, has }] : []));
}

/** Whether a data centre has replicas of anything yet. */
export async function hasReplicas(session: Pick<RingSession, 'read'>, dataCentre: string): Promise<boolean> {
  const found = await readReplication(session, 'picl_claims');
  return found?.strategy === 'data-centres' && (found.replicas[dataCentre] ?? 0) > 0;
}

/**
 * With one replica more, a majority of all still has one in common with any majority of before, so an empty replica hides nothing. With two more
 * it may not. So each is filled before the next one comes.
 * @param fill gives the data centre the rows that it lacks.
 */
export async function addReplicas(
  context: OperationContext,
  dataCentre: string,
  fill: () => Promise<void>,
): Promise<void> {
  const { plan, session, clock } = context;
  const nodes = plan.nodes.map(({ address }) => address);
  for (;;) {
    const keyspaces = await lacking(context, dataCentre);
    if (keyspaces.length === 0) return;
    const least = Math.min(...keyspaces.map(({ count }) => count));
    for (const { name, has, count } of keyspaces.filter((one) => one.count === least)) {
      await awaitAgreement(session, { nodes, ...clock });
      const replication = dataCentresClause({ ...has, [dataCentre]: count + 1 });
      await session.change(`ALTER KEYSPACE ${name} WITH replication = ${replication}`);
    }
    await awaitAgreement(session, { nodes, ...clock });
    await fill();
  }
}
