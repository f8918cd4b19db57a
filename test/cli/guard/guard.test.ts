/** Tests which template changes the guard reports as losing stateful resources. */

import { describe, expect, test } from '@jest/globals';
import { compareTemplates, type Templates } from '../../../cli/guard/changes.ts';
import type { AssembledStack, Template } from '../../../cli/topology/assembly.ts';
import { OTHER_RELEASE, sharedStacks, stackNamed } from '../../support/topology/assembly.ts';
import { changedStacks, type Draft, idOf, resourceIn } from '../../support/topology/changed.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const DATA = 'prod-us-east-1-data';
const STACKS = sharedStacks();

/** Compares a modified template, as the deployed version, with the current one. */
function afterChangeFrom(name: string, undo: (template: Draft) => void) {
  return compareTemplates(templatesOf(changedStacks(STACKS, name, undo)), templatesOf(STACKS));
}

/** Compares the current template, as the deployed version, with a modified one. */
function afterChangeTo(name: string, change: (template: Draft) => void) {
  return compareTemplates(templatesOf(STACKS), templatesOf(changedStacks(STACKS, name, change)));
}

function templatesOf(stacks: readonly AssembledStack[]): Templates {
  return new Map(stacks.map(({ name, template }) => [name, template]));
}

function templateOf(name: string): Draft {
  return structuredClone(stackNamed(name, STACKS).template) as Draft;
}

const VOLUME = idOf(templateOf(DATA), 'AWS::EC2::Volume', 'Ring1Node');
const ADDRESS = idOf(templateOf(DATA), 'AWS::EC2::NetworkInterface', 'RingRing1');

describe('refused', () => {
  test("changing a volume's logical id", () => {
    const { losses } = afterChangeFrom(DATA, (template) => rename(template, VOLUME, 'VolumeOfRing1'));
    expect(losses[0]).toEqual({
      resource: `${DATA}/VolumeOfRing1`,
      type: 'AWS::EC2::Volume',
      fate: 'is left behind',
      because: [],
      movedTo: VOLUME,
      lost: 'the data on the volume',
      isRetained: true,
    });
  });

  test('moving a volume to another zone', () => {
    const { losses } = afterChangeTo(DATA, (template) => {
      resourceIn(template, 'AWS::EC2::Volume', VOLUME).Properties['AvailabilityZone'] = 'us-east-1b';
    });
    expect(losses[0]).toMatchObject({
      resource: `${DATA}/${VOLUME}`,
      fate: 'may be replaced',
      because: ['AvailabilityZone'],
      lost: 'the data on the volume',
    });
  });

  test("changing a volume's deletion policy to Delete", () => {
    const { losses, stacks } = afterChangeTo(DATA, (template) => {
      Object.assign(resourceIn(template, 'AWS::EC2::Volume', VOLUME), { DeletionPolicy: 'Delete' });
    });
    expect(losses).toEqual([
      {
        resource: `${DATA}/${VOLUME}`,
        type: 'AWS::EC2::Volume',
        fate: 'is retained no more',
        because: ['DeletionPolicy'],
        lost: 'the data on the volume',
      },
    ]);
    expect(stacks).toMatchObject([{ stack: DATA, changed: 1, replaced: 0, removed: 0 }]);
  });

  test("changing a Cassandra node's address", () => {
    const { losses } = afterChangeTo(DATA, (template) => {
      resourceIn(template, 'AWS::EC2::NetworkInterface', ADDRESS).Properties['PrivateIpAddress'] = '10.20.40.99';
    });
    expect(losses[0]).toMatchObject({
      resource: `${DATA}/${ADDRESS}`,
      fate: 'is replaced',
      because: ['PrivateIpAddress'],
    });
  });

  test('removing a node, with its stateful resources listed first', () => {
    const { losses } = afterChangeTo(DATA, (template) => {
      for (const id of Object.keys(template.Resources)) if (id.startsWith('RingRing2')) delete template.Resources[id];
    });
    expect(
      losses
        .slice(0, 2)
        .map(({ type, fate }) => [type, fate])
        .sort(),
    ).toEqual([
      ['AWS::EC2::NetworkInterface', 'is left behind'],
      ['AWS::EC2::Volume', 'is left behind'],
    ]);
    const others = losses.slice(2);
    expect(others.map(({ type }) => type)).toContain('AWS::AutoScaling::AutoScalingGroup');
    expect(others.filter(({ lost }) => lost !== undefined)).toEqual([]);
  });

  test('replacing a network interface indirectly, through its subnet', () => {
    const template = (cidrBlock: string): Template => ({
      Resources: {
        Subnet: { Type: 'AWS::EC2::Subnet', Properties: { VpcId: 'vpc-1', CidrBlock: cidrBlock } },
        Address: { Type: 'AWS::EC2::NetworkInterface', Properties: { SubnetId: { Ref: 'Subnet' } } },
      },
    });
    const { losses } = compareTemplates(
      new Map([['one', template('10.0.0.0/24')]]),
      new Map([['one', template('10.0.1.0/24')]]),
    );
    expect(losses).toMatchObject([
      { resource: 'one/Address', fate: 'is replaced', because: ['SubnetId'] },
      { resource: 'one/Subnet', fate: 'is replaced', because: ['CidrBlock'] },
    ]);
  });

  test('removing a stack, with each of its stateful resources listed', () => {
    const { losses, stacks } = compareTemplates(
      templatesOf(STACKS),
      templatesOf(STACKS.filter(({ name }) => name !== 'prod-us-west-2-data')),
    );
    expect(stacks).toMatchObject([{ stack: 'prod-us-west-2-data', state: 'gone', added: 0, changed: 0 }]);
    const stateful = losses.filter(({ lost }) => lost !== undefined).map(({ type }) => type);
    expect([...new Set(stateful)].sort()).toEqual(
      expect.arrayContaining([
        'AWS::Backup::BackupVault',
        'AWS::EC2::NetworkInterface',
        'AWS::EC2::Volume',
        'AWS::KMS::Key',
      ]),
    );
  });

  test("changing a resource's type under the same logical id", () => {
    const { losses } = afterChangeTo(DATA, (template) => {
      resourceIn(template, 'AWS::EC2::Volume', VOLUME).Type = 'AWS::EC2::NetworkInterface';
    });
    expect(losses[0]).toMatchObject({ resource: `${DATA}/${VOLUME}`, type: 'AWS::EC2::Volume', fate: 'is replaced' });
  });

  test('renaming a log group, unless the old group is retained', () => {
    const STACK = 'prod-us-east-1-network';
    const renamed = (policy: string) =>
      afterChangeTo(STACK, (template) => {
        const group = resourceIn(template, 'AWS::Logs::LogGroup', 'refused-packets');
        group.Properties['LogGroupName'] = 'another';
        Object.assign(group, { UpdateReplacePolicy: policy });
      }).losses.find(({ type }) => type === 'AWS::Logs::LogGroup');
    expect(renamed('Retain')).toMatchObject({ fate: 'is replaced' });
    expect(renamed('Retain')?.lost).toBeUndefined();
    expect(renamed('Delete')?.lost).toBe('its logs');
  });
});

describe('allowed', () => {
  test('no change at all', () => {
    expect(compareTemplates(templatesOf(STACKS), templatesOf(STACKS))).toEqual({ losses: [], stacks: [] });
  });

  test("changing a volume's tags", () => {
    const { losses, stacks } = afterChangeTo(DATA, (template) => {
      resourceIn(template, 'AWS::EC2::Volume', VOLUME).Properties['Tags'] = [{ Key: 'Name', Value: 'another' }];
    });
    expect(losses).toEqual([]);
    expect(stacks).toEqual([{ stack: DATA, state: 'changed', added: 0, changed: 1, replaced: 0, removed: 0 }]);
  });

  test('a new stack', () => {
    const before = templatesOf(STACKS.filter(({ name }) => name !== DATA));
    const { losses, stacks } = compareTemplates(before, templatesOf(STACKS));
    expect(losses).toEqual([]);
    expect(stacks).toMatchObject([{ stack: DATA, state: 'new', changed: 0, replaced: 0, removed: 0 }]);
  });

  test('replacing a stateless launch template, which is still reported', () => {
    const { losses } = afterChangeTo(DATA, (template) => {
      const id = idOf(template, 'AWS::EC2::LaunchTemplate', 'Ring1Node');
      rename(template, id, 'Another');
    });
    expect(losses.map(({ type, lost }) => [type, lost])).toEqual([['AWS::EC2::LaunchTemplate', undefined]]);
  });
});

describe('a new Cassandra image in prod', () => {
  const namesOfData = STACKS.map(({ name }) => name).filter((name) => /^prod-.*-data$/.test(name));

  test('changes nothing until a node pins it', () => {
    const dataOf = (stacks: readonly AssembledStack[]) =>
      templatesOf(stacks.filter(({ name }) => namesOfData.includes(name)));
    expect(namesOfData).toHaveLength(3);
    expect(compareTemplates(dataOf(STACKS), dataOf(sharedStacks(OTHER_RELEASE)))).toEqual({ losses: [], stacks: [] });
  });

  test('changes only the launch template of the node that pins it', () => {
    const after = prodWhoseFirstNodeStartsFrom('ami-0123456789abcdef0');
    const before = new Map([...templatesOf(STACKS)].filter(([name]) => after.has(name)));
    const { losses, stacks } = compareTemplates(before, after);
    expect(losses).toEqual([]);
    expect(stacks).toEqual([{ stack: DATA, state: 'changed', added: 0, changed: 1, replaced: 0, removed: 0 }]);
    const differing = Object.entries(after.get(DATA)?.Resources ?? {}).filter(
      ([id, resource]) => JSON.stringify(resource) !== JSON.stringify(before.get(DATA)?.Resources[id]),
    );
    expect(differing.map(([id, { Type }]) => [id.replace(/[0-9A-F]{8}$/, ''), Type])).toEqual([
      ['RingRing1NodeTemplate', 'AWS::EC2::LaunchTemplate'],
    ]);
  });
});

/** Returns prod's templates with an extra recorded image that the first node pins. */
function prodWhoseFirstNodeStartsFrom(image: string): Templates {
  const record = {
    contentHash: 'a'.repeat(64),
    owner: '333333333333',
    amis: { 'us-east-1': image },
    release: '000000000000',
  };
  return templatesOf(
    stacksAfter({ 'prod.regions[0].ringNodes[0].image': image, 'recorded-images.ring[1]': record }, 'prod'),
  );
}

/** Changes a resource's logical ID and all references to it. */
function rename(template: Draft, from: string, to: string): void {
  const renamed = JSON.parse(JSON.stringify(template).replaceAll(`"${from}"`, `"${to}"`)) as Template;
  Object.assign(template, renamed);
}
