/**
 * `cluster init` steps that replicate the system keyspaces to every data center, so that logins work during a network
 * partition.
 */

import { awaitAgreement } from '../../../storage/cassandra/schema-agreement.ts';
import { systemReplication } from '../cluster-plan.ts';
import type { CqlSession } from '../cql-session.ts';
import { ClusterRefused } from '../gate.ts';
import { dataCentresClause, describeReplication, isReplicated, readReplication } from '../replication.ts';
import type { InitDeps, Step } from './step.ts';

const LOGINS = 'system_auth';
const OTHERS = ['system_distributed', 'system_traces'];
export const SYSTEM_KEYSPACES = [LOGINS, ...OTHERS];

type Deps = Pick<InitDeps, 'plan' | 'sessions' | 'clock'>;

/**
 * Raises the replication of system_auth without locking out the current login.
 *
 * A new cluster has one replica of each role. After a jump to full replication, a quorum could miss the role, and
 * logins would fail until a repair, which CQL cannot start. This step instead doubles the replication factor until it
 * covers every node, and reads all rows at ALL in between to trigger read repair. Every quorum therefore includes a
 * replica with the data. The step is safe to interrupt and to run concurrently.
 */
export function loginsReplicatedStep({ plan, sessions, clock }: Deps): Step {
  const wanted = systemReplication(plan);
  const nodes = plan.nodes.map(({ address }) => address);
  return {
    name: 'logins in every data centre',
    isDone: async () => isReplicated(await readReplication(await sessions.asSuperuser(), LOGINS), wanted),
    run: async () => {
      const session = await sessions.asSuperuser();
      for (;;) {
        const before = describeReplication(await readReplication(session, LOGINS));
        await readRepairAuth(session);
        await awaitAgreement(session, { nodes, ...clock });
        const found = await readReplication(session, LOGINS);
        // A concurrent run changed the replication. Start over, so as not to undo it or skip the read repair of its new
        // replicas.
        if (describeReplication(found) !== before) continue;
        if (isReplicated(found, wanted)) return;
        if (found?.strategy !== 'simple') throw new ClusterRefused(`keyspace ${LOGINS} ${describeReplication(found)}`);
        const doubled = Math.min(2 * found.replicas, nodes.length);
        const next =
          found.replicas >= nodes.length
            ? dataCentresClause(wanted)
            : `{'class': 'SimpleStrategy', 'replication_factor': ${doubled}}`;
        await session.change(`ALTER KEYSPACE ${LOGINS} WITH replication = ${next}`);
        await awaitAgreement(session, { nodes, ...clock });
      }
    },
  };
}

/** Changes the other system keyspaces directly, because they hold nothing of value in a new cluster. */
export function othersReplicatedStep({ plan, sessions, clock }: Deps): Step {
  const wanted = systemReplication(plan);
  const nodes = plan.nodes.map(({ address }) => address);
  const lacking = async (session: CqlSession) => {
    const found = await Promise.all(
      OTHERS.map(async (name) => ({ name, found: await readReplication(session, name) })),
    );
    return found.filter((one) => !isReplicated(one.found, wanted)).map(({ name }) => name);
  };
  return {
    name: `${OTHERS.join(' and ')} in every data centre`,
    isDone: async () => (await lacking(await sessions.asSuperuser())).length === 0,
    run: async () => {
      const session = await sessions.asSuperuser();
      for (const keyspace of await lacking(session)) {
        await awaitAgreement(session, { nodes, ...clock });
        await session.change(`ALTER KEYSPACE ${keyspace} WITH replication = ${dataCentresClause(wanted)}`);
      }
      await awaitAgreement(session, { nodes, ...clock });
    },
  };
}

/** The last step: repairs any roles, passwords and permissions that a node missed. */
export function loginsEverywhereStep({ sessions }: Deps): Step {
  return {
    name: 'logins on every ring node',
    isDone: async () => {
      await readRepairAuth(await sessions.asOperator());
      return true;
    },
    run: async () => undefined,
  };
}

/** Reads the few dozen rows of system_auth at ALL, so that read repair updates every replica. */
async function readRepairAuth(session: CqlSession): Promise<void> {
  const tables = await session.read('SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?', [LOGINS]);
  for (const { table_name: table } of tables) {
    await session.read(`SELECT * FROM ${LOGINS}.${table}`, [], { consistency: 'all' });
  }
}
