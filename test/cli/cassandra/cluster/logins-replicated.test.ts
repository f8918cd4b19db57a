/** Tests the gradual replication of system_auth, including concurrent runs. */

import { expect, test } from '@jest/globals';
import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { replicateAuthStep } from '../../../../app/cassandra/admin/steps/system-keyspaces.ts';

const DATA_CENTRES = ['east', 'west'];
const NODES = ['10.0.0.1', '10.0.0.2', '10.0.1.1', '10.0.1.2'].map(
  (address, index): PlannedNode => ({
    name: `ring-${index + 1}`,
    dataCentre: index < 2 ? 'east' : 'west',
    rack: 'a',
    address,
    cqlPort: 9042,
    seed: true,
  }),
);
const SIMPLE = "{'class': 'SimpleStrategy', 'replication_factor': ";
const PLANNED = "{'class': 'NetworkTopologyStrategy', 'east': 2, 'west': 2}";

/** @param others a concurrent run's changes, one for each wait for schema agreement. */
async function replicateLogins(others: readonly string[]): Promise<readonly string[]> {
  let replication = `${SIMPLE}1}`;
  const events: string[] = [];
  const between = [...others];
  const session: Pick<CqlSession, 'read' | 'change'> = {
    read: async (cql) => {
      if (cql.includes('system_schema.keyspaces'))
        return [{ replication: JSON.parse(replication.replaceAll("'", '"')) }];
      if (cql.includes('system_schema.tables')) return [{ table_name: 'roles' }];
      if (cql.includes('system.local')) {
        replication = between.shift() ?? replication;
        return [{ address: NODES[0]?.address, schema_version: 'one' }];
      }
      if (cql.includes('system.peers_v2'))
        return NODES.slice(1).map(({ address }) => ({ address, schema_version: 'one' }));
      events.push(`read with ${replication}`);
      return [];
    },
    change: async (cql) => {
      replication = cql.replace('ALTER KEYSPACE system_auth WITH replication = ', '');
      events.push(`changed to ${replication}`);
    },
  };
  const asSuperuser = async () => session as CqlSession;
  const step = replicateAuthStep({
    plan: {
      name: 'test',
      dataCentres: DATA_CENTRES.map((name) => ({ name, holds: 'everything', replicationFactor: 2 })),
      nodes: NODES,
    },
    sessions: { asSuperuser, asOperator: asSuperuser, acceptsLogin: async () => true, close: async () => undefined },
    clock: { now: () => 0, sleep: async () => undefined },
  });
  await step.run(() => undefined);
  expect(await step.isDone()).toBe(true);
  return events;
}

test('reads at ALL before each doubling and after the last change', async () => {
  expect(await replicateLogins([])).toEqual([
    `read with ${SIMPLE}1}`,
    `changed to ${SIMPLE}2}`,
    `read with ${SIMPLE}2}`,
    `changed to ${SIMPLE}4}`,
    `read with ${SIMPLE}4}`,
    `changed to ${PLANNED}`,
    `read with ${PLANNED}`,
  ]);
});

test("does not undo a concurrent run's change", async () => {
  expect(await replicateLogins([PLANNED])).toEqual([`read with ${SIMPLE}1}`, `read with ${PLANNED}`]);
});

test('reads replicas that a concurrent run added before adding more', async () => {
  expect(await replicateLogins([`${SIMPLE}2}`])).toEqual([
    `read with ${SIMPLE}1}`,
    `read with ${SIMPLE}2}`,
    `changed to ${SIMPLE}4}`,
    `read with ${SIMPLE}4}`,
    `changed to ${PLANNED}`,
    `read with ${PLANNED}`,
  ]);
});
