/** Tests that a redeployment succeeds only if the stacks end up matching their templates. */

import { expect, test } from '@jest/globals';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import { createStacks } from '../../../tools/rehearse/stacks.ts';
import type { Deployment } from '../../../tools/trial/deploy.ts';

const release = (name: string) =>
  ({ name: 'services', region: 'us-east-1', dependencies: [], template: { name } }) as unknown as AssembledStack;

/** Deploys a first release. The test controls how instances react to later updates. */
async function deployed() {
  const machines = { follow: async (): Promise<void> => undefined };
  const engine = { apply: async () => [], outputsOf: () => [] } as unknown as Deployment;
  const stacks = createStacks(engine, () => machines.follow());
  const deploy = (name: string) => stacks.deploy([release(name)]);
  await deploy('first');
  return { machines, deploy, status: () => stacks.stacks[0]?.status };
}

test('rejects the previous template while an update is still in progress', async () => {
  const { machines, deploy } = await deployed();
  machines.follow = () => new Promise(() => undefined);
  void deploy('broken');
  await expect(deploy('first')).rejects.toThrow('services is in UPDATE_IN_PROGRESS and cannot be updated');
});

test('rolls back a failed update and accepts the next one', async () => {
  const { machines, deploy, status } = await deployed();
  const faults = [new Error('no room')];
  machines.follow = async () => {
    if (faults.length > 0) throw faults.pop();
  };
  await expect(deploy('second')).rejects.toThrow(/UPDATE_ROLLBACK_COMPLETE:\n.*no room/);
  await deploy('second');
  expect(status()).toBe('UPDATE_COMPLETE');
});
