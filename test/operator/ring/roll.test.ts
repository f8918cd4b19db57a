/** Ring nodes that wait for a restart get it one by one, whoever is stopped, and never while another one is away. */

import { expect, test } from '@jest/globals';
import { CommandUnknown, type RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { ClusterLock } from '../../../operator/ring/lock.ts';
import type { RollWish } from '../../../operator/ring/roll/renewals.ts';
import { type RollProgress, rollRing } from '../../../operator/ring/roll/roll.ts';
import { AWAY_MS, PLAN, simulateRing } from './simulated-ring.ts';

type Simulated = ReturnType<typeof simulateRing>;

async function roll({ hosts, clock }: Simulated, selection: RollWish = {}, lock?: ClusterLock) {
  const progress: RollProgress[] = [];
  const onProgress = (one: RollProgress) => progress.push(one);
  const restarted = await rollRing({ plan: PLAN, hosts, clock, selection, lock, onProgress });
  return { restarted, progress };
}

/** A turn that nobody else wants. */
function turnAfter(left: string | undefined) {
  const begun: string[] = [];
  const begin = async (work: string) => {
    begun.push(work);
  };
  return { previousState: left, record: begin, release: async () => undefined, begun };
}

test('nodes with an older template or settings that wait are restarted, the witness first, and no other', async () => {
  const ring = simulateRing();
  ring.stateOf({ name: 'ring-2' }).isCurrent = false;
  ring.stateOf({ name: 'ring-5' }).waitsForRestart = ['cassandra.yaml: num_tokens'];
  const { restarted, progress } = await roll(ring);
  expect(restarted).toEqual(['ring-5', 'ring-2']);
  expect(progress.filter(({ state }) => state !== 'waiting')).toEqual([
    { node: 'ring-5', state: 'begun', detail: 'settings wait: cassandra.yaml: num_tokens' },
    { node: 'ring-5', state: 'done', seconds: AWAY_MS / 1000 },
    { node: 'ring-1', state: 'needs nothing' },
    { node: 'ring-3', state: 'needs nothing' },
    { node: 'ring-2', state: 'begun', detail: 'a newer launch template waits' },
    { node: 'ring-2', state: 'done', seconds: AWAY_MS / 1000 },
    { node: 'ring-4', state: 'needs nothing' },
  ]);
  expect((await roll(ring)).restarted).toEqual([]);
});

test('all of them go rack by rack, one at a time, and each has what it missed before the next one', async () => {
  const ring = simulateRing();
  const begunAt = ring.clock.now();
  const { restarted } = await roll(ring, { startedBefore: begunAt });
  expect(restarted).toEqual(['ring-5', 'ring-1', 'ring-3', 'ring-2', 'ring-4']);
  expect(ring.awayMax()).toBe(1);
  expect(ring.clock.now() - begunAt).toBeGreaterThanOrEqual(2 * AWAY_MS * PLAN.nodes.length);
});

test('a run that was stopped goes on with those that started before the first one', async () => {
  const ring = simulateRing();
  const selection = { startedBefore: ring.clock.now() };
  const { renew } = ring.hosts;
  const hosts = {
    ...ring.hosts,
    renew: async (node: Parameters<typeof renew>[0]) => {
      await renew(node);
      if (ring.renewed.length === 2) throw new Error('the run ends here');
    },
  };
  await expect(roll({ ...ring, hosts }, selection)).rejects.toThrow('the run ends here');
  const lock = turnAfter('roll:restarting:ring-1');
  expect((await roll(ring, selection, lock)).restarted).toEqual(['ring-3', 'ring-2', 'ring-4']);
  expect(lock.begun.slice(0, 2)).toEqual(['roll:restarting:ring-3', '']);
  expect(ring.awayMax()).toBe(1);
});

test('nothing is restarted while another node is away', async () => {
  const ring = simulateRing();
  ring.stateOf({ name: 'ring-3' }).awayUntil = Number.POSITIVE_INFINITY;
  await expect(roll(ring, { node: 'ring-4', startedBefore: ring.clock.now() })).rejects.toThrow(
    'no node is restarted while another one is not well: ring-3: Cassandra does not answer; mend that, then run this again',
  );
  expect(ring.renewed).toEqual([]);
});

test('the one that is away may be restarted itself', async () => {
  const ring = simulateRing();
  ring.stateOf({ name: 'ring-3' }).awayUntil = Number.POSITIVE_INFINITY;
  const selection = { node: 'ring-3', startedBefore: ring.clock.now() };
  expect((await roll(ring, selection, turnAfter('roll:restarting:ring-3'))).restarted).toEqual(['ring-3']);
});

test('nodes of an older release, which tell their status alone, are restarted all the same', async () => {
  const ring = simulateRing();
  const hosts: RingHosts = {
    ...ring.hosts,
    ask: (node, command, ...parameters) =>
      command === 'overview'
        ? Promise.reject(new CommandUnknown('its release is older'))
        : ring.hosts.ask(node, command, ...parameters),
  };
  for (const node of PLAN.nodes) ring.stateOf(node).isCurrent = false;
  expect((await roll({ ...ring, hosts })).restarted).toHaveLength(PLAN.nodes.length);
  expect(ring.awayMax()).toBe(1);
});

test('a node without a machine only needs one', async () => {
  const ring = simulateRing();
  const { machine } = ring.hosts;
  const hosts = {
    ...ring.hosts,
    machine: async (node: Parameters<typeof machine>[0]) => {
      if (node.name === 'ring-4' && raised === 0) throw new Error('it has no machine yet');
      return machine(node);
    },
    raise: async () => {
      raised += 1;
    },
  };
  let raised = 0;
  const selection = { node: 'ring-4', startedBefore: ring.clock.now() };
  expect((await roll({ ...ring, hosts }, selection)).restarted).toEqual(['ring-4']);
  expect({ raised, renewed: ring.renewed }).toEqual({ raised: 1, renewed: [] });
});

test('a node that does not say what it needs is not passed over', async () => {
  const ring = simulateRing();
  const hosts = { ...ring.hosts, machine: () => Promise.reject(new Error('Rate exceeded')) };
  const plan = { ...PLAN, nodes: PLAN.nodes.slice(0, 1) };
  const context = { plan, hosts, clock: ring.clock, selection: {}, lock: undefined, onProgress: () => undefined };
  await expect(rollRing(context)).rejects.toThrow('ring-1: Rate exceeded');
});

test('a node that nobody planned is refused', async () => {
  await expect(roll(simulateRing(), { node: 'ring-9' })).rejects.toThrow(
    '--node: got "ring-9", allowed: ring-1, ring-2, ring-3, ring-4, ring-5',
  );
});
