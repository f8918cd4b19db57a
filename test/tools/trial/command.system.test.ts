/** Runs `npm run trial` on a small assembly that contains an error. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { CfnSubnet, CfnVPC } from 'aws-cdk-lib/aws-ec2';
import { CfnQueue } from 'aws-cdk-lib/aws-sqs';
import { MOTO_START_TIMEOUT_MS } from '../../../tools/moto/moto.ts';
import { type TestAssembly, writeAssembly } from '../../support/cli/assembly.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';

let assembly: TestAssembly;
beforeAll(() => {
  assembly = writeAssembly('333333333333', {
    'prod-us-west-2-network': (stack) => {
      const vpc = new CfnVPC(stack, 'Vpc', { cidrBlock: '10.21.0.0/16' });
      new CfnSubnet(stack, 'Subnet', { vpcId: vpc.ref, cidrBlock: '10.99.0.0/24' });
    },
    'prod-us-west-2-services': (stack) => void new CfnQueue(stack, 'Mails', { queueName: 'mails' }),
    'dev-us-east-1-box': () => undefined,
  });
});
afterAll(() => assembly.remove());

test(
  'reports created and failed resources per stack, and exits with 1',
  async () =>
    expect(await trial('prod')).toEqual({
      code: 1,
      stderr: '',
      stdout: `prod-us-west-2-network   1 created, 1 failed
  FAILED   Subnet (AWS::EC2::Subnet): InvalidSubnet.Range: The CIDR '10.99.0.0/24' is invalid.
prod-us-west-2-services  1 created

2 created, 1 failed
`,
    }),
  MOTO_START_TIMEOUT_MS,
);

test('rejects an unknown environment and lists the valid ones', async () =>
  expect(await trial('stage')).toEqual({
    code: 1,
    stdout: '',
    stderr: 'trial: environment: got "stage", allowed: dev, prod\n',
  }));

function trial(environment: string) {
  return piclIdp([environment, '--assembly', assembly.folder], {}, 'tools/trial.ts');
}
