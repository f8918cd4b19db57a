/** CPU time by role, and the instances that follow from it. */

import '../../fixtures/mock-regions.ts';
import sdk from '@aws-sdk/client-cloudwatch';
import { expect, jest, test } from '@jest/globals';
import { cpuByRole } from '../../../tools/loadtest/sizing.ts';
import { cpuFromCloudWatch, cpuFromCounters } from '../../../tools/loadtest/targets/cpu.ts';

const { signal } = new AbortController();

test('counters are summed by role, with an instance that started in between', async () => {
  const counter = (id: string, role: string, cpuMs: number) => ({ id, role, cpuMs });
  const readings = [
    [counter('a', 'webhead', 9000), counter('c', 'cassandra', 0)],
    [counter('a', 'webhead', 9005), counter('b', 'webhead', 2.5), counter('c', 'cassandra', 1)],
  ];
  const busy = await cpuFromCounters(async () => readings.shift() ?? [])(0.01, signal);
  expect(cpuByRole(busy, undefined)).toEqual([
    { role: 'webhead', cores: 0.75, needed: null },
    { role: 'cassandra', cores: 0.1, needed: null },
  ]);
});

test("CloudWatch's utilization is multiplied by the vCPUs, and an instance without data is left out", async () => {
  const responses = [{ Datapoints: [{ Average: 20 }, { Average: 30 }] }, { Datapoints: [] }];
  jest.spyOn(sdk.CloudWatch.prototype, 'send').mockImplementation(async () => responses.shift());
  const instance = { region: 'us-east-1', role: 'webhead', type: 'c7g.large', zone: 'us-east-1a' };
  const instances = ['i-1', 'i-2'].map((instanceId) => ({ ...instance, instanceId }));
  const group = { region: 'us-east-1', name: 'group', role: 'webhead', desired: 2, instances };
  expect(await cpuFromCloudWatch(async () => [group])(0, signal)).toEqual([
    { role: 'webhead', cores: 0.5, utilization: 0.25 },
  ]);
});

test("the instances needed follow from the scale and prod's instance type, unless the scale is tiny", () => {
  const busy = [{ role: 'webhead', cores: 1 }];
  expect(cpuByRole(busy, 0.1)[0]?.needed).toMatchObject({ cores: 10, instanceType: 'c7g.large', instances: 10 });
  expect(cpuByRole(busy, 0.001)[0]?.needed).toBeNull();
});

test('a single-threaded service counts one vCPU per instance', () => {
  const [tokenserver] = cpuByRole([{ role: 'tokenserver', cores: 1 }], 0.5);
  expect(tokenserver?.needed).toMatchObject({ cores: 2, instanceType: 'c7g.large', instances: 4 });
});
