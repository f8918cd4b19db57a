/**
 * Runs the operator's commands against Cassandra with production's gossip, ring and schema delays, which all other
 * tests shorten. The cluster is the smallest that keeps a global quorum with a node down: two seeds and the witness.
 */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { runOperatorCommand } from '../../../tools/prove/environment/commands.ts';
import { openEnvironment } from '../../../tools/prove/environment/environment.ts';
import type { Finding, ScenarioContext } from '../../../tools/prove/scenario.ts';
import { createUnreadAccounts } from '../../../tools/prove/scenarios/topology-change.ts';
import { readNodeState } from '../../../tools/rigs/cassandra/management.ts';
import type { TestNode } from '../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, startTestCluster } from '../../../tools/rigs/cassandra/use-cluster.ts';
import { until } from '../../../tools/waiting.ts';
import { describeRing } from '../../support/cassandra/describe-ring.ts';
import { SEED } from '../../support/seed.ts';

/** Catches a hang only. */
const TEST_TIMEOUT_MS = 900_000;

describeRing("a Cassandra cluster with production's delays", () => {
  let cluster: TestCluster;
  let context: ScenarioContext;
  let nodes: readonly TestNode[];
  let checkReplicas: (nodes: readonly TestNode[]) => Promise<Finding>;

  beforeAll(async () => {
    cluster = await startTestCluster({ nodesPerRegion: 1, productionDelays: true });
    nodes = [...cluster.nodes, cluster.witness];
    const progress = (text: string) => process.stderr.write(`${text}\n`);
    context = { environment: await openEnvironment({ cluster }), seed: SEED, runName: 'delays', scale: 0, progress };
    checkReplicas = await createUnreadAccounts(context);
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(async () => {
    await context?.environment.close();
    await cluster?.destroy();
  });

  const run = (command: string) => runOperatorCommand(context, `${command} --yes`, { extraNodes: [cluster.witness] });

  /** Does not wait, because a command must not return before this is true. */
  async function expectAllServing(): Promise<void> {
    for (const node of nodes) {
      const state = await readNodeState(node);
      expect(state).toMatchObject({ OperationMode: 'NORMAL', NativeTransportRunning: true });
      expect(state.LiveNodes.toSorted()).toEqual(nodes.map(({ address }) => address));
    }
  }

  // The order matters: the first test adds the node that the others need, and the last one removes it.
  test(
    'ring add gives the witness every account',
    async () => {
      await run('ring add');
      await expectAllServing();
      expect(await checkReplicas([cluster.witness])).toMatchObject({ holds: true });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'ring roll restarts every node',
    async () => {
      const readPids = async () => (await cluster.status()).nodes.flatMap(({ pid }) => pid ?? []);
      const pidsBefore = await readPids();
      await run('ring roll --all');
      await expectAllServing();
      expect((await readPids()).filter((pid) => !pidsBefore.includes(pid))).toHaveLength(3);
    },
    TEST_TIMEOUT_MS,
  );

  // Peers gossip to a replacement only if it is a seed, so the two kinds of node join differently.
  test.each([
    ['a seed', true],
    ['a node that is not a seed', false],
  ])(
    'ring replace rebuilds %s with every account',
    async (_kind, isSeed) => {
      const lostNode = nodes.find(({ seed }) => seed === isSeed);
      if (lostNode === undefined) throw new RangeError('the cluster has no such node');
      await cluster.erase(lostNode);
      await run(`ring replace --node ${lostNode.name}`);
      await expectAllServing();
      expect(await checkReplicas([lostNode])).toMatchObject({ holds: true });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'ring remove decommissions the witness, which still reports its state while it leaves',
    async () => {
      const modes = new Set<string | undefined>();
      let hasEnded = false;
      const removal = run(`ring remove --node ${cluster.witness.name}`).finally(() => {
        hasEnded = true;
      });
      const recordMode = async () => {
        modes.add((await readNodeState(cluster.witness).catch(() => undefined))?.OperationMode);
        return hasEnded;
      };
      await Promise.all([removal, until('the removal', recordMode, { timeoutMs: TEST_TIMEOUT_MS, intervalMs: 1000 })]);
      expect([...modes]).toContain('LEAVING');
      for (const node of cluster.nodes)
        expect(Object.keys((await readNodeState(node)).EndpointToHostId)).not.toContain(cluster.witness.address);
    },
    TEST_TIMEOUT_MS,
  );
});
