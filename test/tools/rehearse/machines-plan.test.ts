/** Tests the steps that are planned to reconcile local containers with moto's instances. */

import { expect, test } from '@jest/globals';
import type { Instance, InstanceInterface } from '../../../tools/rehearse/instances/instances.ts';
import {
  type ContainerState,
  chooseInstanceName,
  chooseLaunchSubnet,
  isUnhealthy,
  nextSteps,
} from '../../../tools/rehearse/instances/plan.ts';
import { vpcResolverAddress } from '../../../tools/rehearse/instances/prepare.ts';

const FIRST: InstanceInterface = {
  region: 'us-east-1',
  index: 0,
  subnetId: 'subnet-1',
  address: '10.40.8.4',
  macAddress: '02:00:00:00:00:01',
  securityGroupIds: [],
  isPublic: false,
};
const SECONDARY: InstanceInterface = { ...FIRST, index: 1, address: '10.40.8.20', macAddress: '02:00:00:00:00:02' };

function instance(id: string, changes: Partial<Instance> = {}): Instance {
  return {
    id,
    region: 'us-east-1',
    zone: 'us-east-1a',
    vpcId: 'vpc-1',
    state: 'running',
    type: 't4g.small',
    hostname: 'ip-10-40-8-4',
    tags: { 'picl-idp:role': 'webhead' },
    interfaces: [FIRST],
    volumeIds: [],
    ...changes,
  };
}

function container(one: Instance, changes: Partial<ContainerState> = {}): ContainerState {
  const { interfaces: links, volumeIds } = one;
  return {
    name: 'webhead-1.us-east-1',
    instance: one,
    state: 'up',
    isHeld: false,
    links,
    volumeIds,
    ...changes,
  };
}

const stepNames = (instances: readonly Instance[], machines: readonly ContainerState[]) =>
  nextSteps(instances, machines).map(({ step, name }) => `${step} ${name}`);

test('boots each new instance under the lowest free number of its role', () => {
  const there = container(instance('i-2'), { name: 'webhead-2.us-east-1' });
  const names = stepNames([instance('i-1'), instance('i-2'), instance('i-3')], [there]);
  expect(names).toEqual(['boot webhead-1.us-east-1', 'boot webhead-3.us-east-1']);
});

test('plans nothing for a container that matches its instance', () => {
  expect(stepNames([instance('i-1')], [container(instance('i-1'))])).toEqual([]);
});

test.each([
  ['an interface', { interfaces: [FIRST, SECONDARY] }],
  ['a volume', { volumeIds: ['vol-1'] }],
  ['an Elastic IP', { interfaces: [{ ...FIRST, elasticAddress: '54.214.0.1' }] }],
])('adjusts a container whose instance gained %s', (_, changes) => {
  const names = stepNames([instance('i-1', changes)], [container(instance('i-1'))]);
  expect(names).toEqual(['adjust webhead-1.us-east-1']);
});

test('adjusts a container whose volume was detached', () => {
  const before = instance('i-1', { volumeIds: ['vol-1'] });
  expect(stepNames([instance('i-1')], [container(before)])).toEqual(['adjust webhead-1.us-east-1']);
});

test('removes the container of a terminated instance', () => {
  expect(stepNames([], [container(instance('i-1'))])).toEqual(['remove webhead-1.us-east-1']);
});

test('replaces an exited container only once', () => {
  const one = instance('i-1');
  expect(stepNames([one], [container(one, { state: 'ended' })])).toEqual(['replace webhead-1.us-east-1']);
  expect(stepNames([one], [container(one, { state: 'given up' })])).toEqual([]);
});

test('plans nothing while a step is in progress', () => {
  expect(stepNames([], [container(instance('i-1'), { state: 'busy' })])).toEqual([]);
});

test('replaces a stopped instance unless the operator stopped it', () => {
  const stopped = instance('i-1', { state: 'stopped' });
  expect(stepNames([stopped], [container(stopped)])).toEqual(['shut down webhead-1.us-east-1']);
  expect(stepNames([stopped], [container(stopped, { state: 'down', isHeld: true })])).toEqual([]);
  expect(stepNames([stopped], [container(stopped, { state: 'down' })])).toEqual(['replace webhead-1.us-east-1']);
  const started = instance('i-1');
  expect(stepNames([started], [container(stopped, { state: 'down', isHeld: true })])).toEqual([
    'boot webhead-1.us-east-1',
  ]);
});

test('a replacement for ring-1 waits until its predecessor is removed', () => {
  const tags = { 'picl-idp:role': 'ring-node', 'picl-idp:machine': 'loadtest/ring-1' };
  const before = instance('i-1', { tags });
  const next = instance('i-2', { tags });
  expect(stepNames([next], [container(before, { name: 'ring-1', state: 'busy' })])).toEqual([]);
  expect(stepNames([next], [])).toEqual(['boot ring-1']);
});

test('adds the region to distinguish instances with the same name', () => {
  const tags = { 'picl-idp:role': 'log-router', 'picl-idp:machine': 'loadtest/log-router-1' };
  expect(chooseInstanceName({ tags, region: 'us-west-2' }, new Set(['log-router-1.us-east-1']))).toBe(
    'log-router-1.us-west-2',
  );
});

test('launches in the first subnet with the fewest instances', () => {
  expect(chooseLaunchSubnet(['a', 'b', 'c'], ['a', 'c', 'a'])).toBe('b');
  expect(chooseLaunchSubnet(['a', 'b', 'c'], ['a'])).toBe('b');
  expect(chooseLaunchSubnet(['a', 'b'], [])).toBe('a');
});

test('avoids failed zones unless all have failed', () => {
  expect(chooseLaunchSubnet(['a', 'b', 'c'], ['a', 'c'], (id) => id === 'b')).toBe('a');
  expect(chooseLaunchSubnet(['a', 'b'], ['a'], () => true)).toBe('b');
});

test('an instance is unhealthy if one of its target groups reports its ID or address as unhealthy', () => {
  const bad = { targetGroupArn: 'arn-1', port: 8080, state: 'unhealthy' } as const;
  expect(isUnhealthy(instance('i-1'), ['arn-1'], [{ ...bad, targetId: 'i-1' }])).toBe(true);
  expect(isUnhealthy(instance('i-1'), ['arn-1'], [{ ...bad, targetId: '10.40.8.4' }])).toBe(true);
  expect(isUnhealthy(instance('i-1'), ['arn-2'], [{ ...bad, targetId: 'i-1' }])).toBe(false);
  expect(isUnhealthy(instance('i-1'), ['arn-1'], [{ ...bad, targetId: 'i-1', state: 'initial' }])).toBe(false);
});

test('the VPC resolver is at the base address plus two', () => {
  expect(vpcResolverAddress('10.41.0.0/16')).toBe('10.41.0.2');
  expect(() => vpcResolverAddress('undefined')).toThrow('expected a CIDR block such as 10.40.0.0/16');
});
