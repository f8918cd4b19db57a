/** Fails the first creation of prod's stacks in a stand-in account, with both stores. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { clearFailedCreation } from '../../../cli/deploy/failed-creation.ts';
import { type AssembledStack, asArray, resourcesOf } from '../../../cli/topology/assembly.ts';
import { withKind } from '../../../regions/schema.ts';
import { MOTO_START_TIMEOUT_MS } from '../../../tools/moto/moto.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { prod } from '../../fixtures/regions/prod.ts';
import { type StandInAccount, startStandInAccount } from '../../support/stand-in-account.ts';
import { stackNamed } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const STACKS = stacksAfter({ 'prod.shape.twoRegions.mysql': mysqltest.shape.twoRegions.mysql }, 'prod');
const TEST_TIMEOUT_MS = 240_000;

let aws: StandInAccount;
beforeAll(async () => {
  aws = await startStandInAccount(withKind(prod));
  Object.assign(process.env, aws.env);
  await aws.addImagesOf(STACKS);
  for (const [region, [stack]] of Map.groupBy(STACKS, ({ region }) => region))
    await aws.call(region, 'ssm:PutParameter', {
      Name: '/cdk-bootstrap/piclidp/version',
      Type: 'String',
      Value: String(stack?.bootstrap?.versionMin),
    });
}, MOTO_START_TIMEOUT_MS);
afterAll(() => aws.close());

async function deployDependencies({ dependencies }: AssembledStack): Promise<void> {
  for (const name of dependencies) {
    if (aws.statusOf(name) === 'CREATE_COMPLETE') continue;
    await deployDependencies(stackNamed(name, STACKS));
    await aws.stacks.deploy([stackNamed(name, STACKS)]);
  }
}

test.each(['secrets', 'logs', 'data', 'mysql', 'syncdb'])(
  'the %s stack can be created after a failed attempt',
  async (layer) => {
    const stack = stackNamed(`prod-us-east-1-${layer}`, STACKS);
    await deployDependencies(stack);
    if (layer === 'mysql' || layer === 'syncdb')
      await aws.call(stack.region, 'secretsmanager:PutSecretValue', {
        SecretId: `picl-idp/prod/${layer === 'mysql' ? 'mysql-role' : 'sync-mysql-role'}/operator`,
        SecretString: '{"password":"0123456789"}',
      });
    aws.failNext(stack.name);
    await expect(aws.stacks.deploy([stack])).rejects.toThrow('injected failure');
    expect(aws.statusOf(stack.name)).toMatch(/^ROLLBACK_/);
    await clearFailedCreation(stack, () => {});
    await aws.stacks.deploy([stack]);
    expect(aws.statusOf(stack.name)).toBe('CREATE_COMPLETE');
    const deployed = STACKS.filter(({ name, region }) => region === stack.region && aws.statusOf(name) !== undefined);
    // A filtered listing omits new volumes at first.
    const { Volumes } = await aws.call(stack.region, 'ec2:DescribeVolumes');
    const dataVolumes = asArray(Volumes).filter((volume) => JSON.stringify(volume).includes('"picl-idp:volume"'));
    expect(dataVolumes).toHaveLength(resourcesOf(deployed, 'AWS::EC2::Volume').length);
  },
  TEST_TIMEOUT_MS,
);
