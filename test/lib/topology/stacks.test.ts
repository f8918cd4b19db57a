/** Tests the list of stacks, their cross-stack references, and the scheduled teardown of temporary environments. */

import { describe, expect, test } from '@jest/globals';
import { type AssembledStack, stacksOf } from '../../../cli/topology/assembly.ts';
import { createValueResolver } from '../../../cli/topology/values.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { changedStacks } from '../../support/topology/changed.ts';
import {
  type DeletionAttempt,
  readDeletionAttempts,
  stacksLeft,
  type TeardownOptions,
} from '../../support/topology/deletion.ts';
import { findCycle, readReferences, type StackReference } from '../../support/topology/stack-graph.ts';

const all = sharedStacks();
const ENVIRONMENTS = ['dev', 'loadtest', 'prod'];

const referencesOf = (stacks: readonly AssembledStack[]) => readReferences(stacks, createValueResolver(stacks));
const dependenciesOf = (stacks: readonly AssembledStack[], references: readonly StackReference[]) =>
  new Map(
    stacks.map(({ name, dependencies }) => [
      name,
      [...new Set([...dependencies, ...references.filter(({ from }) => from.name === name).map(({ to }) => to.name)])],
    ]),
  );
const kindOf = ({ target }: StackReference) => `${target?.resource.Type} ${target?.attribute}`;

test('the app has exactly the expected stacks', () =>
  expect(all.map(({ name }) => name).sort()).toEqual([
    'dev-us-east-1-box',
    'loadtest-us-east-1-data',
    'loadtest-us-east-1-edge',
    'loadtest-us-east-1-generators',
    'loadtest-us-east-1-images',
    'loadtest-us-east-1-lifetime',
    'loadtest-us-east-1-logs',
    'loadtest-us-east-1-monitoring',
    'loadtest-us-east-1-network',
    'loadtest-us-east-1-peering',
    'loadtest-us-east-1-secrets',
    'loadtest-us-east-1-services',
    'loadtest-us-west-2-data',
    'loadtest-us-west-2-edge',
    'loadtest-us-west-2-images',
    'loadtest-us-west-2-lifetime',
    'loadtest-us-west-2-logs',
    'loadtest-us-west-2-monitoring',
    'loadtest-us-west-2-network',
    'loadtest-us-west-2-peering',
    'loadtest-us-west-2-services',
    'prod-us-east-1-data',
    'prod-us-east-1-edge',
    'prod-us-east-1-logs',
    'prod-us-east-1-monitoring',
    'prod-us-east-1-network',
    'prod-us-east-1-peering',
    'prod-us-east-1-secrets',
    'prod-us-east-1-services',
    'prod-us-east-1-sync',
    'prod-us-east-1-syncdb',
    'prod-us-east-2-data',
    'prod-us-east-2-monitoring',
    'prod-us-east-2-network',
    'prod-us-east-2-peering',
    'prod-us-west-2-data',
    'prod-us-west-2-edge',
    'prod-us-west-2-logs',
    'prod-us-west-2-monitoring',
    'prod-us-west-2-network',
    'prod-us-west-2-peering',
    'prod-us-west-2-services',
    'release-us-east-1',
    'release-us-east-2',
    'release-us-west-2',
  ]));

describe.each(ENVIRONMENTS)('in %s', (environment) => {
  const stacks = stacksOf(all, environment);
  const references = referencesOf(stacks);

  test('stack dependencies have no cycle', () => expect(findCycle(dependenciesOf(stacks, references))).toEqual([]));

  test('every referenced stack is deployed first', () => {
    const needs = dependenciesOf(stacks, []);
    const isBefore = (name: string, wanted: string): boolean =>
      (needs.get(name) ?? []).some((one) => one === wanted || isBefore(one, wanted));
    expect(
      references
        .filter(({ from, to }) => !isBefore(from.name, to.name))
        .map(({ from, to }) => `${from.name} ${to.name}`),
    ).toEqual([]);
  });

  test('references use Fn::ImportValue within a region and Fn::GetStackOutput across regions', () =>
    expect(references.filter(({ from, to, kind }) => kind !== (from.region === to.region ? 'strong' : 'weak'))).toEqual(
      [],
    ));

  test('only VPC ids, peering ids, the OpenSearch endpoint and load generator addresses are referenced across regions', () => {
    const kinds = new Set(references.filter(({ kind }) => kind === 'weak').map(kindOf));
    const allowed: readonly string[] =
      {
        dev: [],
        loadtest: [
          'AWS::EC2::EIP PublicIp',
          'AWS::EC2::VPC VpcId',
          'AWS::EC2::VPCPeeringConnection Id',
          'AWS::OpenSearchService::Domain DomainEndpoint',
        ],
        prod: [
          'AWS::EC2::VPC VpcId',
          'AWS::EC2::VPCPeeringConnection Id',
          'AWS::OpenSearchService::Domain DomainEndpoint',
        ],
      }[environment] ?? [];
    expect([...kinds].sort()).toEqual(allowed);
  });

  test('no stack imports a value that changes with an image, size or version', () => {
    const changing = /LaunchTemplate|ImageBuilder|LatestVersionNumber|AutoScalingGroup/;
    const imports = references.filter(({ kind }) => kind === 'strong').filter((one) => changing.test(kindOf(one)));
    expect(imports.filter(({ from, target }) => !(from.layer === 'monitoring' && target?.attribute === 'Ref'))).toEqual(
      [],
    );
  });
});

test('release stacks have no cross-stack references or dependencies', () => {
  const releases = all.filter(({ environment }) => environment === undefined);
  expect(releases).toHaveLength(3);
  expect(referencesOf(releases)).toEqual([]);
  expect(releases.flatMap(({ dependencies }) => dependencies)).toEqual([]);
});

describe('the nightly teardown of loadtest', () => {
  const stacks = stacksOf(all, 'loadtest');
  const references = referencesOf(stacks);
  const passes = readDeletionAttempts(stacks);
  const stacksAfterTeardown = (night: Partial<TeardownOptions>, left = passes) =>
    stacksLeft(stacks, references, left, { minutesToGo: () => 0, ...night });

  test('every stack gets at least three deletion attempts', () => {
    const counts = Map.groupBy(passes, ({ stack }) => stack);
    expect([...counts.keys()].sort()).toEqual(stacks.map(({ name }) => name).sort());
    expect([...counts.values()].filter((own) => own.length < 3)).toEqual([]);
  });

  test('each schedule deletes a stack in the same region', () =>
    expect(
      passes.filter(({ by, stack }) => by.replace(/lifetime$/, '') !== stack.slice(0, by.length - 'lifetime'.length)),
    ).toEqual([]));

  test.each([0, 3, 10, 25])('all stacks are deleted if each takes %i minutes', (minutes) =>
    expect(stacksAfterTeardown({ minutesToGo: () => minutes })).toEqual([]),
  );

  test('all stacks are deleted if the OpenSearch domain takes an hour', () =>
    expect(stacksAfterTeardown({ minutesToGo: (stack) => (stack.endsWith('-logs') ? 60 : 10) })).toEqual([]));

  test('all stacks are deleted if any single attempt fails', () => {
    const survivors = passes.flatMap((failing) => {
      const left = stacksAfterTeardown({ minutesToGo: () => 10, fails: (pass: DeletionAttempt) => pass === failing });
      return left.length === 0 ? [] : [`without ${failing.stack} at ${failing.minute}: ${left.join(', ')}`];
    });
    expect(survivors).toEqual([]);
  });

  test('all stacks are deleted if every attempt in the first hour fails', () =>
    expect(stacksAfterTeardown({ minutesToGo: () => 10, fails: ({ minute }) => minute < 60 })).toEqual([]));

  test('the stack with the schedules is deleted last in each region', () => {
    const order: string[] = [];
    stacksAfterTeardown({
      minutesToGo: (stack) => {
        order.push(stack);
        return 0;
      },
    });
    for (const region of ['us-east-1', 'us-west-2']) {
      expect(order.filter((name) => name.includes(region)).at(-1)).toBe(`loadtest-${region}-lifetime`);
    }
  });

  test('a single round in the wrong order leaves stacks that were still in use', () => {
    const reversed = passes.filter(({ minute }) => minute < 20).toReversed();
    expect(
      stacksAfterTeardown(
        {},
        reversed.map((pass, minute) => ({ ...pass, minute })),
      ),
    ).not.toEqual([]);
  });

  test('a stack that cannot be deleted keeps its dependencies and the schedules', () => {
    const left = stacksAfterTeardown({ fails: ({ stack }) => stack === 'loadtest-us-west-2-data' });
    expect(left).toEqual(
      expect.arrayContaining(['loadtest-us-west-2-data', 'loadtest-us-west-2-lifetime', 'loadtest-us-west-2-network']),
    );
  });

  test('prod has no deletion schedule', () => expect(readDeletionAttempts(stacksOf(all, 'prod'))).toEqual([]));
});

describe('the checks detect', () => {
  test('a dependency cycle', () =>
    expect(
      findCycle(
        new Map([
          ['a', ['b']],
          ['b', ['c']],
          ['c', ['b']],
        ]),
      ),
    ).toEqual(['b', 'c', 'b']));

  test('a cross-region import', () => {
    const crossed = changedStacks(all, 'prod-us-west-2-peering', (template) => {
      template.Resources['Crossed'] = {
        Type: 'AWS::EC2::Route',
        Properties: { RouteTableId: { 'Fn::ImportValue': 'prod-us-east-1-network:Vpc' } },
      };
    });
    expect(() => referencesOf(stacksOf(crossed, 'prod'))).toThrow(
      'prod-us-west-2-peering refers to a stack that does not exist',
    );
  });
});
