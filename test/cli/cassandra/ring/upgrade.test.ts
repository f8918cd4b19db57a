/** Tests the preconditions and step order of a major version upgrade. */

import { expect, test } from '@jest/globals';
import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { assertSingleMajorVersion } from '../../../../cli/cassandra/cluster/major-version.ts';
import type { OperationContext } from '../../../../cli/cassandra/ring/operation.ts';
import { upgradeCluster } from '../../../../cli/cassandra/ring/upgrade/upgrade.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';
import { PLAN, simulateCluster } from './simulated-ring.ts';

async function upgrade({ done = '', forgotten = '', backupHours = 1 }) {
  const ring = simulateCluster();
  for (const node of PLAN.nodes) ring.stateOf(node).isCurrent = [done, forgotten].includes(node.name);
  const did = ring.renewed;
  const status = async (node: PlannedNode) => ({
    ...(await ring.hosts.runCommand(node, 'status')),
    keyspaces: ['picl'],
    releaseVersion: ring.stateOf(node).isCurrent && node.name !== forgotten ? '6.0.1' : '5.0.9',
  });
  const note =
    <Answer>(what: string, answer: Answer) =>
    async () => {
      if (did.at(-1) !== what) did.push(what);
      return answer;
    };
  const hosts = stubNodeHosts(
    {
      status,
      overview: async (node) => ({ ...(await ring.hosts.runCommand(node, 'overview')), status: await status(node) }),
      'repair-begin': note('repair', { number: 0 }),
      'repair-note': async () => ({}),
      'upgrade-files': note('rewrite', { state: 'done' } as const),
    },
    { describeInstance: ring.hosts.describeInstance, replaceInstance: ring.hosts.replaceInstance },
  );
  const context = { plan: PLAN, hosts, clock: ring.clock, onProgress: () => undefined } as unknown as OperationContext;
  const backups = new Map([['ring-1', [{ id: 'one', at: ring.clock.now() - backupHours * 3_600_000 }]]]);
  await upgradeCluster(context, backups).catch(({ message }: Error) => did.push(message));
  return did;
}

test('repairs, restarts the witness first, and upgrades SSTables last', async () =>
  expect(await upgrade({})).toEqual(['repair', 'ring-5', 'ring-1', 'ring-3', 'ring-2', 'ring-4', 'rewrite']));

test.each(['', 'ring-5'])(
  'requires a recent backup before restarting a serving node (already upgraded: %s)',
  async (done) =>
    expect(await upgrade({ done, backupHours: 37 })).toEqual([
      expect.stringContaining('there is none of ring-1 from the last 36'),
    ]),
);

test('resumes without a repair or a backup check', async () =>
  expect(await upgrade({ done: 'ring-1', backupHours: 37 })).toEqual([
    'ring-5',
    'ring-3',
    'ring-2',
    'ring-4',
    'rewrite',
  ]));

test('upgrades no SSTables while a node runs the old version', async () =>
  expect((await upgrade({ forgotten: 'ring-4' })).slice(-2)).toEqual([
    'ring-2',
    expect.stringContaining('Cassandra 5.0 and 6.0'),
  ]));

test('treats 5.1 as a new major version, but not 5.0.10', () => {
  expect(() => assertSingleMajorVersion(['5.0.9', '5.1.0'])).toThrow('5.0 and 5.1');
  expect(() => assertSingleMajorVersion(['5.0.9', '5.0.10'])).not.toThrow();
});
