/** Deploys the small test stack in a sandbox, with emulated networking and AWS APIs. */

import { startMoto } from '../../../../tools/moto/moto.ts';
import { startAwsEndpoints } from '../../../../tools/rehearse/aws/aws.ts';
import { createRehearsalCa } from '../../../../tools/rehearse/ca.ts';
import { startInstanceManager } from '../../../../tools/rehearse/instances/instance-manager.ts';
import { openNetwork } from '../../../../tools/rehearse/network/network.ts';
import type { EmulatedAccount, InstanceManager, TargetHealth } from '../../../../tools/rehearse/types.ts';
import { deploy } from '../../../../tools/trial/deploy.ts';
import { IMAGE_PARAMETER, REGION, SMALL_STACK } from './small-stack.ts';

export interface SmallEnvironment {
  readonly machines: InstanceManager;
  /** Sets the target health that the fake load balancers report. */
  setHealth(health: readonly TargetHealth[]): void;
  call(service: string, operation: string, parameters: object): Promise<unknown>;
}

/**
 * @param image the directory of a root file system.
 * @param folder the directory for volumes.
 */
export async function startSmallEnvironment({
  image,
  folder,
}: {
  image: string;
  folder: string;
}): Promise<SmallEnvironment> {
  const moto = await startMoto({ accountId: SMALL_STACK.account });
  const call: SmallEnvironment['call'] = (service, operation, parameters) =>
    moto.call({ service, region: REGION, operation, parameters });
  await call('ssm', 'PutParameter', { Name: IMAGE_PARAMETER, Type: 'String', Value: 'ami-1' });
  const { registry, faults } = await deploy([SMALL_STACK], moto);
  if (faults.length > 0) throw new Error(`the small stack failed to deploy: ${JSON.stringify(faults)}`);
  const world: EmulatedAccount = { account: SMALL_STACK.account, moto, registry, authority: await createRehearsalCa() };

  let health: readonly TargetHealth[] = [];
  const nothing = () => Promise.resolve();
  const balancers = { refresh: nothing, health: () => health, close: nothing };
  const network = await openNetwork(world);
  const images = new Map([[IMAGE_PARAMETER, image]]);
  const machines = await startInstanceManager(world, { network, balancers, images, folder, onChange: () => undefined });
  const deployment = { stacks: [], delete: nothing, cancelUpdate: nothing, continueRollback: nothing };
  await startAwsEndpoints(world, { machines, balancers, deployment });
  return {
    machines,
    call,
    setHealth: (next) => {
      health = next;
    },
  };
}
