/** Tests the cache of moto's DescribeInstances responses. */

import { expect, test } from '@jest/globals';
import { withInstanceCache } from '../../../tools/rehearse/aws/instance-cache.ts';

test('caches the response until any caller performs an EC2 or Auto Scaling write', async () => {
  let calls = 0;
  const moto = withInstanceCache({ call: async () => ++calls } as never);
  const callEc2 = (operation: string, region = 'east') =>
    moto.call({ service: 'ec2', region, operation, parameters: {} });
  const list = () => callEc2('DescribeInstances');
  expect([await list(), await callEc2('DescribeVolumes'), await list()]).toEqual([1, 2, 1]);
  expect([await callEc2('StopInstances'), await list(), await callEc2('DescribeInstances', 'west')]).toEqual([3, 4, 5]);
  moto.noteCall({ service: 'logs', operation: 'PutLogEvents' });
  expect(await list()).toBe(4);
  moto.noteCall({ service: 'autoscaling', operation: 'SetDesiredCapacity' });
  expect(await list()).toBe(6);
});
