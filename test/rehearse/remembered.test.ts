/** Tests the cache of moto's DescribeInstances responses. */

import { expect, test } from '@jest/globals';
import { rememberInstances } from '../../tools/rehearse/aws/remembered.ts';

test('caches the response until any caller performs an EC2 or Auto Scaling write', async () => {
  let calls = 0;
  const moto = rememberInstances({ call: async () => ++calls } as never);
  const ask = (operation: string, region = 'east') => moto.call({ service: 'ec2', region, operation, parameters: {} });
  const list = () => ask('DescribeInstances');
  expect([await list(), await ask('DescribeVolumes'), await list()]).toEqual([1, 2, 1]);
  expect([await ask('StopInstances'), await list(), await ask('DescribeInstances', 'west')]).toEqual([3, 4, 5]);
  moto.noteCall({ service: 'logs', operation: 'PutLogEvents' });
  expect(await list()).toBe(4);
  moto.noteCall({ service: 'autoscaling', operation: 'SetDesiredCapacity' });
  expect(await list()).toBe(6);
});
