/** A node without rows takes those of the others, which compared them before; a stopped run is gone on with. */

import { expect, test } from '@jest/globals';
import type { Admission } from '../../../app/cassandra-node/configuration/admit.ts';
import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import { type ReplaceContext, replaceNode } from '../../../operator/ring/replace/replace.ts';
import { hostsThatAnswer } from '../support/ring-hosts.ts';
import { PLAN, simulateRing } from './simulated-ring.ts';

const [, NODE] = PLAN.nodes;

interface Lost {
  /** What its volume has; undefined when its machine cannot say. */
  volume: Admission | undefined;
  newVolume?: boolean;
  /** What the run before had recorded. */
  left?: string;
  /** Names of others that are away. */
  away?: readonly string[];
}

/** @returns what was done, in its order, and why it ended. */
async function replace({ volume, newVolume = false, left, away = [] }: Lost) {
  if (NODE === undefined) throw new RangeError('the plan has no second node');
  const ring = simulateRing();
  for (const name of away) ring.stateOf({ name }).awayUntil = Number.POSITIVE_INFINITY;
  const did: string[] = [];
  let held = volume;
  const lose = () => Object.assign(ring.stateOf(NODE), { awayUntil: Number.POSITIVE_INFINITY });
  if (volume !== 'has-rows') lose();
  const admit: RingHosts['admit'] = async (_node, mode) => {
    if (held === undefined) throw new Error('its machine does not answer');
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
  const hosts: RingHosts = {
    ...hostsThatAnswer(
      {
        status: async (node) => ({ ...(await ring.hosts.ask(node, 'status')), keyspaces: ['picl'] }),
        overview: (node) => ring.hosts.ask(node, 'overview'),
        'repair-begin': async ({ name }, { ranges, withoutAway = false }) => {
          did.push(`repair ${ranges} of ${name}${withoutAway ? ' without it' : ''}`);
          return { number: 1 };
        },
        'repair-look': async () => ({ state: 'done' }),
        'repair-note': async () => ({}),
      },
      { admit, newVolume: giveVolume, machine: ring.hosts.machine },
    ),
  };
  const recorded: string[] = [];
  const lock = {
    previousState: left,
    record: async (work: string) => void recorded.push(work),
    release: async () => undefined,
  };
  const context: ReplaceContext = {
    ...{ plan: PLAN, node: NODE, newVolume, hosts, lock, clock: ring.clock },
    ...{ session: { read: async () => [] }, onProgress: () => undefined },
  };
  const ended = await replaceNode(context).then(
    () => 'done',
    (error: Error) => error.message,
  );
  return { did, ended, recorded };
}

test('the others compare their rows first; what was written while it streamed comes last', async () => {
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
] as const)(
  'the record of a stopped run does not count when the volume is %s again',
  async (volume, newVolume, first) => {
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
  },
);

test.each([
  ['has its rows', 'has-rows', 'ring-2 has its rows; --new-volume gives it an empty one all the same'],
  [
    'does not answer',
    undefined,
    'nobody can look at the volume of ring-2: its machine does not answer; --new-volume gives it an empty one all the same',
  ],
] as const)('a node that %s keeps its volume, unless it is to have a new one', async (_what, volume, why) => {
  expect(await replace({ volume })).toEqual({ did: [], ended: why, recorded: [] });
  const { did, ended } = await replace({ volume, newVolume: true });
  expect(ended).toBe('done');
  // Compared when it takes no writes any more.
  expect(did.slice(0, 4)).toEqual([
    'new volume',
    'repair own of ring-1 without it',
    'repair own of ring-3 without it',
    'admit as replace',
  ]);
});

test('nothing is begun while another node is away', async () => {
  const { did, ended } = await replace({ volume: 'empty', away: ['ring-3'] });
  expect(did).toEqual([]);
  expect(ended).toMatch(
    /^the rows of ring-2 are with the others, and these must be well: .*ring-3: Cassandra does not/,
  );
});
