/** Replays loadtest's scheduled nightly deletion against an emulated CloudFormation that protects exports in use. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { readInstances } from '../../../tools/rehearse/instances/instances.ts';
import { createStacks, type RehearsedStacks } from '../../../tools/rehearse/stacks.ts';
import { createDeployment, type Deployment } from '../../../tools/trial/deploy.ts';
import { prepareAccount } from '../../../tools/trial/try-deploy.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { replayNight } from './support/nightly-deletion.ts';

/** The deployment takes about 20 s on an idle host. */
const DEPLOY_TIMEOUT_MS = 400_000;
const LOADTEST = fixtureEnvironment('loadtest');
const REGIONS = LOADTEST.regions.map(({ name }) => name);

const wanted = stacksOf(sharedStacks(), 'loadtest');
let moto: Moto;
let deployment: Deployment;
let stacks: RehearsedStacks;

beforeAll(async () => {
  moto = await startMoto({ accountId: LOADTEST.account, managedPolicies: true });
  await prepareAccount(moto, wanted, [LOADTEST.publicZone]);
  deployment = createDeployment(moto);
  stacks = createStacks(deployment, async () => undefined);
  await stacks.deploy(wanted);
}, MOTO_START_TIMEOUT_MS + DEPLOY_TIMEOUT_MS);
afterAll(() => moto?.stop());

const remainingStacks = () =>
  stacks.stacks.filter(({ status }) => status !== 'DELETE_COMPLETE').map(({ name }) => name);

test('deleting the network stack first fails and names the stacks that import from it', async () => {
  const network = stacks.stacks.find(({ name }) => name === 'loadtest-us-east-1-network');
  if (network !== undefined) await stacks.delete(network);
  expect(network).toMatchObject({ status: 'CREATE_COMPLETE', reason: expect.stringContaining('in use by loadtest-') });
});

test(
  'each stack is deleted on its first attempt, and no instance or volume remains',
  async () => {
    const night = await replayNight(deployment.registry, stacks);
    expect(remainingStacks()).toEqual([]);
    expect(night.filter(({ isGone }) => !isGone)).toEqual([]);
    expect(night.map(({ minute }) => minute).at(-1)).toBeLessThan(20);
    expect(deployment.registry.resources).toEqual([]);
    for (const region of REGIONS) {
      expect(await readInstances(moto, region)).toEqual([]);
      expect(await volumesIn(region)).toEqual([]);
    }
  },
  DEPLOY_TIMEOUT_MS,
);

/** Excludes root volumes, which moto does not delete. */
async function volumesIn(region: string): Promise<readonly unknown[]> {
  const call = { service: 'ec2', region, operation: 'DescribeVolumes', parameters: {} };
  const { Volumes: volumes } = (await moto.call(call)) as {
    Volumes: readonly { Attachments: readonly { Device: string }[] }[];
  };
  return volumes.filter(({ Attachments: attached }) => !attached.some(({ Device: device }) => device === '/dev/sda1'));
}
