/** `cluster init` steps that create the application keyspaces and run the migrations. */

import { listPendingMigrations, type MigrationProgress, migrateCassandra } from '../../../storage/cassandra/migrate.ts';
import { awaitAgreement } from '../../../storage/cassandra/schema-agreement.ts';
import { KEYSPACES, replicationOf } from '../cluster-plan.ts';
import type { CqlSession } from '../cql-session.ts';
import { networkTopologyClause, readReplication } from '../replication.ts';
import type { InitDeps, Step } from './step.ts';

type Deps = Pick<InitDeps, 'plan' | 'sessions' | 'clock' | 'ownerName'>;

/** Creates the missing keyspaces. An earlier step has verified the replication of existing ones. */
export function keyspacesStep({ plan, sessions, clock }: Deps): Step {
  const nodes = plan.nodes.map(({ address }) => address);
  const findMissing = async (session: CqlSession) => {
    const replications = await Promise.all(KEYSPACES.map((name) => readReplication(session, name)));
    return KEYSPACES.filter((_, index) => replications[index] === undefined);
  };
  return {
    name: `keyspaces ${KEYSPACES.join(' and ')}`,
    title: 'create the keyspaces',
    isDone: async () => (await findMissing(await sessions.asOperator())).length === 0,
    run: async () => {
      const session = await sessions.asOperator();
      for (const keyspace of await findMissing(session)) {
        await awaitAgreement(session, { nodes, ...clock });
        const replication = networkTopologyClause(replicationOf(plan, keyspace));
        await session.change(`CREATE KEYSPACE IF NOT EXISTS ${keyspace} WITH replication = ${replication}`);
      }
      await awaitAgreement(session, { nodes, ...clock });
    },
  };
}

export function migrationsStep({ plan, sessions, clock, ownerName }: Deps): Step {
  const nodes = plan.nodes.map(({ address }) => address);
  return {
    name: 'migrations',
    title: 'run the migrations',
    isDone: async () => (await listPendingMigrations(await sessions.asOperator())).length === 0,
    run: async (onWaiting) => {
      const onProgress = (progress: MigrationProgress) => onWaiting(migrationText(progress));
      await migrateCassandra(await sessions.asOperator(), { nodes, ...clock, ownerName, onProgress });
    },
  };
}

/** Formats migration progress for display. */
export function migrationText({ step, state, runner }: MigrationProgress): string {
  switch (state) {
    case 'running':
      return `${step} is running`;
    case 'ran':
      return `${step} ran`;
    case 'waiting':
      return `waiting for ${runner} to finish ${step}`;
    case 'taken-over':
      return `took over ${step} from ${runner}, whose heartbeat stopped`;
  }
}
