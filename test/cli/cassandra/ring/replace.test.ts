/** Tests the steps of `ring replace` and its resumption. */

import { expect, test } from '@jest/globals';
import type { ClusterHosts } from '../../../../app/cassandra/admin/cluster-hosts.ts';
import type { Admission } from '../../../../app/cassandra/node/configuration/admit.ts';
import { type ReplaceContext, replaceNode } from '../../../../cli/cassandra/ring/replace/replace.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';
import { PLAN, simulateCluster } from './simulated-ring.ts';

const [, NODE] = PLAN.nodes;

interface Lost {
  /** The volume's state, or undefined if the instance does not respond. */
  volume: Admission | undefined;
  newVolume?: boolean;
  /** The previous run's resume state. */
  left?: string;
  /** Names of peers that are down. */
  away?: readonly string[];
  seed?: boolean;
}

/** @returns the actions in order, the outcome and the recorded states. */
async function replace({ volume, newVolume = false, left, away = [], seed = true }: Lost) {
  if (NODE === undefined) throw new RangeError('the plan has no second node');
  const ring = simulateCluster();
  for (const name of away) ring.stateOf({ name }).awayUntil = Number.POSITIVE_INFINITY;
  const did: string[] = [];
  let held = volume;
  const lose = () => Object.assign(ring.stateOf(NODE), { awayUntil: Number.POSITIVE_INFINITY });
  if (volume !== 'has-rows') lose();
  const admit: ClusterHosts['admit'] = async (_node, mode) => {
    if (held === undefined) throw new Error('the instance is not responding');
    if (held !== 'empty' || mode === undefined) return held;
    did.push(`admit as ${mode}`);
    held = 'has-rows';
    ring.stateOf(NODE).awayUntil = 0;
    return 'admitted';
  };
  const giveVolume = async () => {
    lose();
    did.push('new volume');
    held = 'empty';
  };
  const hosts: ClusterHosts = {
    ...stubNodeHosts(
      {
        status: async (node) => ({ ...(await ring.hosts.runCommand(node, 'status')), keyspaces: ['picl'] }),
        overview: (node) => ring.hosts.runCommand(node, 'overview'),
        'repair-begin': async ({ name }, { ranges, withoutAway = false }) => {
          did.push(`repair ${ranges} of ${name}${withoutAway ? ' without it' : ''}`);
          return { number: 1 };
        },
        'repair-look': async () => ({ state: 'done' }),
        'repair-note': async () => ({}),
        'extra-seed': async ({ name }, { address = 'none' }) => {
          if (name !== 'ring-1') throw new Error('unknown command');
          did.push(`extra seed ${address}`);
          return { seeds: [] };
        },
      },
      { admit, newVolume: giveVolume, describeInstance: ring.hosts.describeInstance },
    ),
  };
  const recorded: string[] = [];
  const lock = {
    previousState: left,
    record: async (work: string) => void recorded.push(work),
    release: async () => undefined,
  };
  const node = { ...NODE, seed };
  const context: ReplaceContext = {
    ...{ plan: { ...PLAN, nodes: PLAN.nodes.with(1, node) }, node, newVolume, hosts, lock, clock: ring.clock },
    ...{ session: { read: async () => [] }, onProgress: () => undefined },
  };
  const ended = await replaceNode(context).then(
    () => 'done',
    (error: Error) => error.message,
  );
  return { did, ended, recorded };
}

test('repairs the peers, streams, then repairs the node', async () => {
  expect(await replace({ volume: 'empty' })).toEqual({
    did: [
      ...['repair own of ring-1 without it', 'repair own of ring-3 without it'],
      ...['admit as replace', 'repair own of ring-2'],
    ],
    ended: 'done',
    recorded: ['replace:pre-repair:ring-2', 'replace:streaming:ring-2', 'replace:post-repair:ring-2', ''],
  });
});

test.each(['replace:streaming:ring-2', 'ring replace ring-2: takes its rows'])(
  'resumes from "%s" even if the node has joined since',
  async (left) => {
    const { did, ended } = await replace({ volume: 'has-rows', left });
    expect({ did, ended }).toEqual({ did: ['repair own of ring-2'], ended: 'done' });
  },
);

test.each([
  ['empty', false, 'repair own of ring-1 without it'],
  [undefined, true, 'new volume'],
] as const)('ignores the resume state if the volume is %s again', async (volume, newVolume, first) => {
  const { did, ended } = await replace({
    volume,
    newVolume,
    left: 'replace:post-repair:ring-2',
  });
  expect({ first: did[0], last: did.slice(-2), ended }).toEqual({
    first,
    last: ['admit as replace', 'repair own of ring-2'],
    ended: 'done',
  });
});

test.each([
  ['has data', 'has-rows', 'ring-2 still has data; pass --new-volume to replace the volume anyway'],
  [
    'does not respond',
    undefined,
    'cannot inspect the volume of ring-2: the instance is not responding; pass --new-volume to replace the volume anyway',
  ],
] as const)('requires --new-volume for a node that %s', async (_what, volume, why) => {
  expect(await replace({ volume })).toEqual({ did: [], ended: why, recorded: [] });
  const { did, ended } = await replace({ volume, newVolume: true });
  expect(ended).toBe('done');
  // The repair runs only after the node has stopped accepting writes.
  expect(did.slice(0, 4)).toEqual([
    'new volume',
    'repair own of ring-1 without it',
    'repair own of ring-3 without it',
    'admit as replace',
  ]);
});

test('does nothing while another node is down', async () => {
  const { did, ended } = await replace({ volume: 'empty', away: ['ring-3'] });
  expect(did).toEqual([]);
  expect(ended).toMatch(
    /^the other nodes must supply the data of ring-2, but some are unhealthy: .*ring-3: Cassandra does not/,
  );
});

test('peers treat a non-seed as a seed while it joins, even if some run an older release', async () => {
  const { did, ended } = await replace({ volume: 'empty', seed: false });
  expect(did.filter((action) => !action.startsWith('repair'))).toEqual([
    `extra seed ${NODE?.address}`,
    'admit as replace',
    'extra seed none',
  ]);
  expect(ended).toBe('done');
});
