/** Tests that a restore resumes from any step, and that old and restored nodes never run together. */

import { expect, test } from '@jest/globals';
import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { MIGRATIONS } from '../../../../app/storage/cassandra/migrations/list.ts';
import type { OperationContext } from '../../../../cli/cassandra/ring/operation.ts';
import { restoreNode } from '../../../../cli/cassandra/ring/restore/one-node.ts';
import { CREDENTIAL_TABLES } from '../../../../cli/cassandra/ring/restore/service-access.ts';
import { assertNoUnfinishedRestore } from '../../../../cli/cassandra/ring/restore/volumes.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';
import { PLAN } from './simulated-ring.ts';
import { simulateVolumes } from './simulated-volumes.ts';

const each = (what: string, count: number) => PLAN.nodes.slice(0, count).map(({ name }) => `${what} ${name}`);
const WHOLE = [
  'close',
  ...each('volume', 5),
  ...each('restore-ring', 4),
  'replace ring-5',
  'open 5',
  ...each('end', 5),
];

test('switches all volumes before starting a node, rebuilds the witness, and can be repeated', async () => {
  const { did, restore } = simulateVolumes();
  await restore('monday');
  await restore('monday');
  expect(did).toEqual([...WHOLE, ...WHOLE]);
});

test.each(WHOLE.flatMap((step, deeds) => ['monday', 'sunday'].map((night) => ({ step, deeds, night }))))(
  'after an interruption before $step, restoring $night leaves all nodes on that backup',
  async ({ deeds, night }) => {
    const { did, volumes, restore } = simulateVolumes();
    await expect(restore('monday', { deeds })).rejects.toThrow('stopped');
    await restore(night);
    expect(did).not.toContain('MIXED');
    expect(volumes).toMatchObject(Array(5).fill({ stage: 'none', rows: night }));
    expect(did.slice(-6)).toEqual(WHOLE.slice(-6));
  },
);

test('resumes without querying a region that already has its restored volumes', async () => {
  const { did, restore } = simulateVolumes();
  await expect(restore('monday', { deeds: WHOLE.indexOf('volume ring-4') })).rejects.toThrow('stopped');
  await restore('monday');
  expect(did.filter((what) => what.startsWith('close'))).toEqual(['close', 'close what is left']);
});

test('every volume is created before the cluster is closed or a node is stopped', async () => {
  const { did, context, restore } = simulateVolumes();
  context.hosts.prepareVolume = async ({ name }, backup) => void did.push(`create ${name} from ${backup}`);
  await restore('monday');
  expect(did).toEqual([
    ...each('create', 4).map((step) => `${step} from monday`),
    'create ring-5 from undefined',
    ...WHOLE,
  ]);
});

test('if any volume cannot be created, the cluster keeps serving and each failure is reported', async () => {
  const { did, context, restore } = simulateVolumes();
  context.hosts.prepareVolume = async ({ name }) => {
    if (name === 'ring-2' || name === 'ring-5') throw new Error(`no volume for ${name}`);
  };
  await expect(restore('monday')).rejects.toThrow('no volume for ring-2\nno volume for ring-5');
  expect(did).toEqual([]);
});

test('prevents other commands from reopening a half-restored cluster', async () => {
  const { context, restore } = simulateVolumes();
  await assertNoUnfinishedRestore(context.hosts, PLAN.nodes);
  await expect(restore('monday', { deeds: WHOLE.indexOf('open 5') })).rejects.toThrow('stopped');
  await expect(assertNoUnfinishedRestore(context.hosts, PLAN.nodes)).rejects.toThrow('the cluster is half restored');
});

test('leaves out a node added after the backup, and requires one removed since', async () => {
  const then = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'];
  const { did, warnings, restore } = simulateVolumes({ members: then });
  await restore('monday');
  expect({ opened: did.at(-5), warnings }).toEqual({ opened: 'open 4', warnings: ['ring-5'] });
  await expect(simulateVolumes({ members: [...then, '10.0.0.9'] }).restore('monday')).rejects.toThrow(
    'had nodes at 10.0.0.9',
  );
});

test.each([
  [10, 'the backup is not of a node that was up in the last 9 days'],
  [1, 'this backup predates a full-cluster restore'],
])('rejects a %i-day-old node backup that would resurrect deleted data', async (days, why) => {
  const { did, context, restore } = simulateVolumes();
  await restore('monday');
  const backup = { id: 'sunday', at: context.clock.now() - days * DAY_MS };
  await expect(
    restoreNode(PLAN.nodes[1] as PlannedNode, backup, context as unknown as OperationContext),
  ).rejects.toThrow(why);
  expect(did).toEqual(WHOLE);
});

test("keeps a node's volume if its peers do not know it", async () => {
  const { did, context } = simulateVolumes();
  const restoring = restoreNode(
    PLAN.nodes[1] as PlannedNode,
    { id: 'sunday', at: 0 },
    context as unknown as OperationContext,
  );
  await expect(restoring).rejects.toThrow('is not a cluster member');
  expect(did).toEqual([]);
});

test('rejects a backup from before the node was removed and added again', async () => {
  const { context, volumes } = simulateVolumes();
  Object.assign(volumes[1] ?? {}, { backup: 'sunday', stage: 'restore-node' });
  const node = PLAN.nodes[1] as PlannedNode;
  const { runCommand } = context.hosts;
  const hosts = stubNodeHosts({
    status: async (asked) => ({ ...(await runCommand(asked, 'status')), hostIds: { [node.address]: 'its successor' } }),
    overview: (asked) => (asked === node ? Promise.reject(new Error('it is aside')) : runCommand(asked, 'overview')),
    'restore-look': (asked) => runCommand(asked, 'restore-look'),
  });
  const restoring = restoreNode(node, { id: 'sunday', at: 0 }, { ...context, hosts } as unknown as OperationContext);
  await expect(restoring).rejects.toThrow('the backup is of a node that has since left the cluster');
});

test.each([
  ['was empty', 0],
  ['had been down for ten days', 10 * DAY_MS],
])('discards the backup of a node that %s', async (_how, memberAt) => {
  const { did, volumes, restore } = simulateVolumes({ members: ['10.0.0.1', '10.0.0.2', '10.0.0.4'] });
  Object.assign(volumes[2] ?? {}, { memberAt });
  await restore('monday');
  expect(did).not.toContain('restore-ring ring-3');
  expect(volumes[2]).toMatchObject({ backup: null, rows: '' });
});

test('closes a cluster that an unfinished restore had reopened', async () => {
  const { did, restore } = simulateVolumes();
  await expect(restore('monday', { deeds: WHOLE.indexOf('end ring-1') })).rejects.toThrow('stopped');
  await restore('sunday');
  expect(did.slice(-WHOLE.length)).toEqual(WHOLE);
});

test('every table is explicitly either kept or truncated by a restore', () => {
  const made = MIGRATIONS.flatMap(({ statements }) => statements).flatMap(
    (cql) => /^CREATE TABLE IF NOT EXISTS picl\.(\w+)/.exec(cql)?.[1] ?? [],
  );
  const kept = 'account_emails limits events event_hours feed_readers fences nodes node_users left_data left_days';
  expect(made.sort()).toEqual([...CREDENTIAL_TABLES, ...kept.split(' ')].sort());
});
