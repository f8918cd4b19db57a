/**
 * `cluster init` steps that replicate the system keyspaces to every data center, so that logins work during a network
 * partition.
 */

import { ClusterRefused } from '../../../platform/concurrency/wait-for-condition.ts';
import { awaitAgreement } from '../../../storage/cassandra/schema-agreement.ts';
import { systemReplication } from '../cluster-plan.ts';
import type { CqlSession } from '../cql-session.ts';
import { describeReplication, matchesReplication, networkTopologyClause, readReplication } from '../replication.ts';
import { checkStep, type InitDeps, type Step } from './step.ts';

const AUTH_KEYSPACE = 'system_auth';
const OTHER_SYSTEM_KEYSPACES = ['system_distributed', 'system_traces'];
export const SYSTEM_KEYSPACES = [AUTH_KEYSPACE, ...OTHER_SYSTEM_KEYSPACES];

type Deps = Pick<InitDeps, 'plan' | 'sessions' | 'clock'>;

/**
 * Raises the replication of system_auth without locking out the current login.
 * A new cluster has one replica of each role. If all replicas were added at once, a quorum could consist of empty
 * replicas only. Logins would then fail until a repair, which cannot be started over CQL.
 * This step therefore doubles the replication factor until it covers every node. Before each change, it reads all rows
 * at ALL, so that read repair fills the existing replicas. At least half of the replicas always have the data, so every
 * quorum includes one of them. The step is safe to interrupt and to run concurrently.
 */
export function replicateAuthStep({ plan, sessions, clock }: Deps): Step {
  const planned = systemReplication(plan);
  const nodes = plan.nodes.map(({ address }) => address);
  return {
    name: 'logins in every data centre',
    title: 'replicate system_auth',
    isDone: async () => matchesReplication(await readReplication(await sessions.asSuperuser(), AUTH_KEYSPACE), planned),
    run: async () => {
      const session = await sessions.asSuperuser();
      for (;;) {
        const replicationBeforeRepair = describeReplication(await readReplication(session, AUTH_KEYSPACE));
        await readRepairAuth(session);
        await awaitAgreement(session, { nodes, ...clock });
        const current = await readReplication(session, AUTH_KEYSPACE);
        // A concurrent run changed the replication. Start over, so as not to undo it or skip the read repair of its new
        // replicas.
        if (describeReplication(current) !== replicationBeforeRepair) continue;
        if (matchesReplication(current, planned)) return;
        if (current?.strategy !== 'simple')
          throw new ClusterRefused(`keyspace ${AUTH_KEYSPACE} ${describeReplication(current)}`);
        const doubled = Math.min(2 * current.replicas, nodes.length);
        const nextReplication =
          current.replicas >= nodes.length
            ? networkTopologyClause(planned)
            : `{'class': 'SimpleStrategy', 'replication_factor': ${doubled}}`;
        await session.change(`ALTER KEYSPACE ${AUTH_KEYSPACE} WITH replication = ${nextReplication}`);
        await awaitAgreement(session, { nodes, ...clock });
      }
    },
  };
}

/** Changes the other system keyspaces directly, because they hold nothing of value in a new cluster. */
export function replicateOtherKeyspacesStep({ plan, sessions, clock }: Deps): Step {
  const planned = systemReplication(plan);
  const nodes = plan.nodes.map(({ address }) => address);
  const findPendingKeyspaces = async (session: CqlSession) => {
    const keyspaces = await Promise.all(
      OTHER_SYSTEM_KEYSPACES.map(async (name) => ({ name, found: await readReplication(session, name) })),
    );
    return keyspaces.filter((entry) => !matchesReplication(entry.found, planned)).map(({ name }) => name);
  };
  return {
    name: `${OTHER_SYSTEM_KEYSPACES.join(' and ')} in every data centre`,
    title: `replicate ${OTHER_SYSTEM_KEYSPACES.join(' and ')}`,
    isDone: async () => (await findPendingKeyspaces(await sessions.asSuperuser())).length === 0,
    run: async () => {
      const session = await sessions.asSuperuser();
      for (const keyspace of await findPendingKeyspaces(session)) {
        await awaitAgreement(session, { nodes, ...clock });
        await session.change(`ALTER KEYSPACE ${keyspace} WITH replication = ${networkTopologyClause(planned)}`);
      }
      await awaitAgreement(session, { nodes, ...clock });
    },
  };
}

/**
 * The last step: checks that every replica of system_auth can be read. As a side effect of that read, Cassandra repairs
 * any roles, passwords and permissions that a node missed.
 */
export function repairAuthStep({ sessions }: Deps): Step {
  return checkStep({
    name: 'logins on every ring node',
    title: 'repair system_auth',
    check: async () => readRepairAuth(await sessions.asOperator()),
  });
}

/** Reads the few dozen rows of system_auth at ALL, so that read repair updates every replica. */
async function readRepairAuth(session: CqlSession): Promise<void> {
  const tables = await session.read('SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?', [
    AUTH_KEYSPACE,
  ]);
  for (const { table_name: table } of tables) {
    await session.read(`SELECT * FROM ${AUTH_KEYSPACE}.${table}`, [], { consistency: 'all' });
  }
}
