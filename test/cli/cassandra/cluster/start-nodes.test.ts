/** Tests which nodes `cluster init` starts in new and existing clusters. */

import { expect, test } from '@jest/globals';
import type { ClusterHosts } from '../../../../app/cassandra/admin/cluster-hosts.ts';
import type { ClusterPlan, PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { startNodeSteps } from '../../../../app/cassandra/admin/steps/start-nodes.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';

const OURS = ['picl', 'picl_claims'];
const CASSANDRAS = ['system', 'system_auth'];
const NODES = [1, 2, 3].map(
  (number): PlannedNode => ({
    name: `ring-${number}`,
    dataCentre: 'east',
    rack: `az${number}`,
    address: `10.0.0.${number}`,
    cqlPort: 9042,
    seed: number < 3,
  }),
);
const PLAN: ClusterPlan = {
  name: 'test',
  dataCentres: [{ name: 'east', holds: 'everything', replicationFactor: 3 }],
  nodes: NODES,
};

interface RingSoFar {
  /** Names of running nodes. */
  readonly up: readonly string[];
  /** Names of cluster members. */
  readonly members: readonly string[];
  readonly keyspaces: readonly string[];
  /** Names of nodes whose volumes have data. @default - the members */
  readonly withRows?: readonly string[];
}

/** @returns the started nodes and the outcome. */
async function raiseAll({
  up,
  members,
  keyspaces,
  withRows = members,
}: RingSoFar): Promise<{ raised: string[]; ended: string }> {
  const running = new Set(up);
  const raised: string[] = [];
  const addressesOf = (names: Iterable<string>) =>
    NODES.filter(({ name }) => [...names].includes(name)).map(({ address }) => address);
  const raise = async ({ name }: PlannedNode) => {
    raised.push(name);
  };
  const admit: ClusterHosts['admit'] = async ({ name }, mode) => {
    if (withRows.includes(name)) {
      if (raised.includes(name)) running.add(name);
      return 'has-rows';
    }
    if (!raised.includes(name)) throw new Error('it has no instance yet');
    if (mode !== 'new') return 'empty';
    running.add(name);
    return 'admitted';
  };
  const status = async ({ name }: PlannedNode) => {
    if (!running.has(name)) throw new Error('it has no instance yet');
    const known = new Set([...members, ...running]);
    return { operationMode: 'NORMAL', live: addressesOf(running), members: addressesOf(known), hostIds: {}, keyspaces };
  };
  const hosts = stubNodeHosts({ status }, { startInstance: raise, admit });
  const clock = { now: () => 0, sleep: async () => undefined };
  try {
    for (const { isDone, run } of startNodeSteps({ plan: PLAN, hosts, clock }, 1)) {
      if (!(await isDone())) await run(() => undefined);
    }
    return { raised, ended: 'done' };
  } catch (error) {
    return { raised, ended: (error as Error).message };
  }
}

test('starts a new cluster, even if some nodes are already up', async () => {
  const all = { raised: ['ring-1', 'ring-2', 'ring-3'], ended: 'done' };
  expect(await raiseAll({ up: [], members: [], keyspaces: CASSANDRAS })).toEqual(all);
  const begun = { up: ['ring-1'], members: ['ring-1'], keyspaces: CASSANDRAS };
  expect(await raiseAll(begun)).toEqual({ ...all, raised: ['ring-2', 'ring-3'] });
});

test('restarts the members of a cluster that has accounts', async () => {
  const members = ['ring-1', 'ring-2', 'ring-3'];
  const ring = { up: ['ring-2', 'ring-3'], members, keyspaces: [...CASSANDRAS, ...OURS] };
  expect(await raiseAll(ring)).toEqual({ raised: ['ring-1'], ended: 'done' });
});

test.each([
  ['while its peers are up', ['ring-2', 'ring-3']],
  ['while all others are down', []],
])('rejects a member that lost its data, %s', async (_when, up) => {
  const members = ['ring-1', 'ring-2', 'ring-3'];
  const ring = { up, members, keyspaces: [...CASSANDRAS, ...OURS], withRows: ['ring-2', 'ring-3'] };
  expect((await raiseAll(ring)).ended).toBe(
    'the cluster has data, but the volume of ring-1 is empty: run picl-idp ring replace to stream data to it',
  );
});

test.each([
  ['the last', ['ring-1', 'ring-2'], 'ring-3 at 10.0.0.3'],
  ['the first', ['ring-2', 'ring-3'], 'ring-1 at 10.0.0.1'],
])('does not start a new node in a cluster that has accounts: %s', async (_which, members, newcomer) => {
  const { raised, ended } = await raiseAll({ up: members, members, keyspaces: [...CASSANDRAS, ...OURS] });
  expect(raised).toEqual([]);
  expect(ended).toMatch(
    `the cluster has accounts and does not include ${newcomer}: an empty node would serve reads without data; run picl-idp ring add, which streams the data first`,
  );
});
