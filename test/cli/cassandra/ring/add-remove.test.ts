/** Tests that `ring add` and `ring remove` order their steps so that quorums always overlap. */

import { expect, test } from '@jest/globals';
import type { ClusterHosts } from '../../../../app/cassandra/admin/cluster-hosts.ts';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import type { NodeStatus } from '../../../../app/cassandra/node/health/status.ts';
import { addNodes } from '../../../../cli/cassandra/ring/add/add.ts';
import { removeNode, removeRegion } from '../../../../cli/cassandra/ring/remove/remove.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';
import { PLAN, simulateCluster } from './simulated-ring.ts';

type Replicas = Record<string, number>;

/** Simulates a cluster that lacks some planned nodes, and records the actions on it. */
function ringWithout(absent: readonly string[], replicas: { claims: Replicas; rows: Replicas }) {
  const ring = simulateCluster();
  const did: string[] = [];
  const gone = new Set(absent);
  const has = new Map<string, Replicas>([
    ['picl', replicas.rows],
    ...['picl_claims', 'system_auth', 'system_distributed', 'system_traces'].map((name): [string, Replicas] => [
      name,
      replicas.claims,
    ]),
  ]);
  const status = async (node: (typeof PLAN.nodes)[number]): Promise<NodeStatus> => {
    if (gone.has(node.name)) throw new Error('it has no instance yet');
    const members = PLAN.nodes.filter(({ name }) => !gone.has(name)).map(({ address }) => address);
    return {
      ...(await ring.hosts.runCommand(node, 'status')),
      members,
      live: members,
      keyspaces: ['picl', 'picl_claims'],
    };
  };
  const admit: ClusterHosts['admit'] = async ({ name }, mode) => {
    did.push(`${name} joins by ${mode}`);
    gone.delete(name);
    return 'admitted';
  };
  const hosts = stubNodeHosts(
    {
      status,
      overview: async (node) => ({ ...(await ring.hosts.runCommand(node, 'overview')), status: await status(node) }),
      'repair-begin': async () => ({ number: 0 }),
      'repair-note': async ({ name }) => {
        did.push(`${name} is filled`);
        return {};
      },
      cleanup: async ({ name }, { keyspace }) => {
        if (keyspace === 'picl') did.push(`${name} deletes what others have`);
        return { state: 'done' };
      },
      leave: async ({ name }) => {
        did.push(`${name} leaves`);
        gone.add(name);
        return { state: 'done' };
      },
    },
    { admit, describeInstance: ring.hosts.describeInstance, retire: async ({ name }) => void did.push(`${name} ends`) },
  );
  const session: CqlSession = {
    read: async (cql, [keyspace] = []) => {
      if (cql.includes('system_schema.keyspaces')) {
        const counts = Object.entries(has.get(String(keyspace)) ?? {}).map(([name, count]) => [name, String(count)]);
        return [
          {
            replication: {
              class: 'org.apache.cassandra.locator.NetworkTopologyStrategy',
              ...Object.fromEntries(counts),
            },
          },
        ];
      }
      const isLocal = cql.includes('system.local');
      return PLAN.nodes
        .filter((_, index) => (index === 0) === isLocal)
        .map(({ address }) => ({ address, peer: address, schema_version: 'one', release_version: '5.0.9' }));
    },
    change: async (cql) => {
      const [, keyspace = '', options = ''] = /^ALTER KEYSPACE (\w+) WITH replication = (.*)$/.exec(cql) ?? [];
      const found = [...options.matchAll(/'(\w+)': (\d+)/g)].map(([, name = '', count]) => [name, Number(count)]);
      has.set(keyspace, Object.fromEntries(found));
      if (keyspace === 'picl_claims') did.push(`claims in ${JSON.stringify(has.get(keyspace)).replaceAll('"', '')}`);
    },
    write: async () => undefined,
    executeSerial: async () => [],
    close: async () => undefined,
  };
  const context = { plan: PLAN, hosts, session, clock: ring.clock, lock: undefined, onProgress: () => undefined };
  return { did, context };
}

test('bootstraps a node in an existing region, then runs cleanup on the others', async () => {
  const { did, context } = ringWithout(['ring-3'], {
    claims: { east: 3, west: 1, middle: 1 },
    rows: { east: 3, west: 1 },
  });
  expect(await addNodes(context)).toEqual(['ring-3']);
  expect(did).toEqual([
    'ring-3 joins by bootstrap',
    ...['ring-1', 'ring-2', 'ring-4', 'ring-5'].map((name) => `${name} deletes what others have`),
  ]);
});

test("adds a new region's replicas one at a time, with a repair after each", async () => {
  const { did, context } = ringWithout(['ring-1', 'ring-2', 'ring-3'], {
    claims: { west: 1, middle: 1 },
    rows: { west: 1 },
  });
  await addNodes(context);
  const filled = ['ring-1 is filled', 'ring-2 is filled', 'ring-3 is filled'];
  expect(did.slice(0, -4)).toEqual([
    'ring-1 joins by rebuild',
    'ring-2 joins by rebuild',
    'ring-3 joins by rebuild',
    'claims in {west:1,middle:1,east:1}',
    ...filled,
    'claims in {west:1,middle:1,east:2}',
    ...filled,
    'claims in {west:1,middle:1,east:3}',
    ...filled,
  ]);
});

test("drops a witness's replicas before removing it", async () => {
  const { did, context } = ringWithout([], { claims: { east: 3, west: 1, middle: 1 }, rows: { east: 3, west: 1 } });
  const [witness] = PLAN.nodes.slice(-1);
  if (witness === undefined) throw new RangeError('the plan has no witness');
  await removeNode(witness, context);
  expect(did).toEqual(['claims in {east:3,west:1}', 'ring-5 leaves', 'ring-5 ends']);
});

test('refuses to remove the only node in a rack', async () => {
  const { did, context } = ringWithout([], { claims: {}, rows: {} });
  const [, only] = PLAN.nodes;
  if (only === undefined) throw new RangeError('the plan has no second node');
  await expect(removeNode(only, context)).rejects.toThrow(
    'ring-2 is the only node in rack b, which holds one replica of east: add another node to that rack first',
  );
  expect(did).toEqual([]);
});

test('repairs a replica from an interrupted run before adding the next', async () => {
  const { did, context } = ringWithout([], { claims: { west: 1, middle: 1, east: 2 }, rows: { west: 1, east: 2 } });
  await addNodes(context);
  expect(did.slice(0, 3)).toEqual(['ring-1 is filled', 'ring-2 is filled', 'ring-3 is filled']);
  expect(did).toContain('claims in {west:1,middle:1,east:3}');
});

test.each([
  [false, 'west is not fenced'],
  [true, 'west is not lost, because peers see ring-4'],
])('refuses to remove a region that is up (fenced: %s)', async (fenced, why) => {
  const { did, context } = ringWithout([], { claims: {}, rows: {} });
  const session = { ...context.session, read: async () => [{ region: 'west', fenced, at: 1 }] };
  await expect(removeRegion('west', { ...context, session })).rejects.toThrow(why);
  expect(did).toEqual([]);
});
