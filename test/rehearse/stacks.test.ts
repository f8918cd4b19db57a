/** A deploy over a rehearsal says "done" only of stacks that stand as their templates say. */

import { expect, test } from '@jest/globals';
import type { AssembledStack } from '../../operator/assembly.ts';
import { createStacks } from '../../tools/rehearse/stacks.ts';
import type { Deployment } from '../../tools/trial/deploy.ts';

const release = (name: string) =>
  ({ name: 'services', region: 'us-east-1', dependencies: [], template: { name } }) as unknown as AssembledStack;

/** A stack of the first release, whose machines follow a change as the test says. */
async function deployed() {
  const machines = { follow: async (): Promise<void> => undefined };
  const engine = { deploy: async () => [], outputsOf: () => [], stackIdOf: () => 'id' } as unknown as Deployment;
  const stacks = createStacks(engine, () => machines.follow());
  const deploy = (name: string) => stacks.deploy([release(name)], () => undefined);
  await deploy('first');
  return { machines, deploy, status: () => stacks.stacks[0]?.status };
}

test('the templates of before are refused while an update hangs', async () => {
  const { machines, deploy } = await deployed();
  machines.follow = () => new Promise(() => undefined);
  void deploy('broken');
  await expect(deploy('first')).rejects.toThrow('services is in UPDATE_IN_PROGRESS and cannot be updated');
});

test('a change that fails half way goes back, and the next one is taken', async () => {
  const { machines, deploy, status } = await deployed();
  const faults = [new Error('no room')];
  machines.follow = async () => {
    if (faults.length > 0) throw faults.pop();
  };
  await expect(deploy('second')).rejects.toThrow(/UPDATE_ROLLBACK_COMPLETE:\n.*no room/);
  await deploy('second');
  expect(status()).toBe('UPDATE_COMPLETE');
});
