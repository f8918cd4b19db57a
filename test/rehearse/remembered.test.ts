/** Moto is asked for its instances again only when they may have changed. */

import { expect, test } from '@jest/globals';
import { rememberInstances } from '../../tools/rehearse/aws/remembered.ts';

test('the list holds until a call of EC2 or Auto Scaling has changed something, whoever made it', async () => {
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
