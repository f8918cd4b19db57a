/**
 * Builds the "Instances" section of `picl-idp review`: the instances that a change affects, and whether the deploy or
 * an operator replaces them.
 */

import { isDeepStrictEqual } from 'node:util';
import { isPlaceholderImage } from '../../regions/baked-images.ts';
import { isFirstBake } from '../plan/images.ts';
import { formatLocations, formatNames, nameOfResource } from '../plan/labels.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { ResolvedInstanceGroup } from '../topology/instances.ts';
import { extractScript } from '../topology/user-data.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { diffSettings } from './settings.ts';

/**
 * How the change reaches the instances. These values appear in `--json` output, so they must not change.
 * - `rolled`: the deploy replaces the instances a few at a time.
 * - `one ends first`: the deploy terminates each instance before it launches the replacement.
 * - `by an operator`: an operator replaces the instances.
 * - `raised by an operator`: an operator starts the new instances.
 * - `next start`: only future instances get the change.
 * - `none needed`: no instance has to be replaced.
 */
type ReplacementMode =
  'rolled' | 'one ends first' | 'by an operator' | 'raised by an operator' | 'next start' | 'none needed';

export interface InstanceChange {
  /** The names of the instances, for example `webhead` or `ring-1 … ring-6` (Cassandra nodes). */
  readonly machines: string;
  readonly where: string;
  readonly environments: readonly string[];
  /** For example `c7g.large -> c7g.xlarge`. */
  readonly changes: readonly string[];
  readonly renewal: ReplacementMode;
}

interface GroupChange extends Pick<InstanceChange, 'changes' | 'renewal'> {
  readonly name: string;
  readonly stack: AssembledStack;
}

const CASSANDRA_ROLE = 'ring-node';
/** Launch template fields whose changes get a specific message. Other changed fields are only listed by name. */
const DESCRIBED_FIELDS = ['ImageId', 'InstanceType', 'UserData'];

export function instanceChanges(
  environments: readonly ReviewedEnvironment[],
  allStacks: readonly AssembledStack[],
): readonly InstanceChange[] {
  const allChanges = environments.flatMap(({ topologies }) =>
    topologies === undefined ? [] : changesBetween(topologies.before.machines, topologies.after.machines),
  );
  return [...Map.groupBy(allChanges, ({ changes, renewal }) => JSON.stringify([changes, renewal])).values()].flatMap(
    (group) => {
      // Cassandra nodes (`ring-1`, `ring-2`, ...) have different names in each region. To report them in one line,
      // numbered names are grouped by the kind of stack (its layer, such as `data`) instead of by name.
      const byName = Map.groupBy(group, ({ name, stack }) => (/-\d+$/.test(name) ? `in ${stack.layer}` : name));
      const withLocations = [...byName.values()].map((sameName) => ({
        sameName,
        where: formatLocations(sameName, allStacks),
      }));
      return [...Map.groupBy(withLocations, ({ where }) => where)].flatMap(
        ([where, groups]): readonly InstanceChange[] => {
          const mergedChanges = groups.flatMap(({ sameName }) => sameName);
          const [first] = mergedChanges;
          if (first === undefined) return [];
          return [
            {
              machines: formatNames(mergedChanges.map(({ name }) => name)),
              where,
              environments: [...new Set(mergedChanges.flatMap(({ stack }) => stack.environment ?? []))],
              changes: first.changes,
              renewal: first.renewal,
            },
          ];
        },
      );
    },
  );
}

function changesBetween(
  before: readonly ResolvedInstanceGroup[],
  after: readonly ResolvedInstanceGroup[],
): readonly GroupChange[] {
  const oldGroups = new Map(before.map((instanceGroup) => [instanceGroup.key, instanceGroup]));
  const newGroupKeys = new Set(after.map(({ key }) => key));
  return [
    ...after.flatMap((instanceGroup): readonly GroupChange[] => {
      const oldGroup = oldGroups.get(instanceGroup.key);
      if (oldGroup === undefined) {
        const renewal = instanceGroup.role === CASSANDRA_ROLE ? 'raised by an operator' : 'none needed';
        return [{ ...nameAndStack(instanceGroup), changes: ['new'], renewal }];
      }
      const launchDifferences = launchChanges(oldGroup, instanceGroup);
      const changes = [...launchDifferences, ...groupChanges(oldGroup, instanceGroup)];
      if (changes.length === 0) return [];
      const needsReplacement = launchDifferences.length > 0 && !isFirstBake(oldGroup.imageId, instanceGroup.imageId);
      return [
        {
          ...nameAndStack(instanceGroup),
          changes,
          renewal: needsReplacement ? replacementModeOf(instanceGroup) : 'none needed',
        },
      ];
    }),
    ...before
      .filter(({ key }) => !newGroupKeys.has(key))
      .map(
        (instanceGroup): GroupChange => ({
          ...nameAndStack(instanceGroup),
          changes: ['removed'],
          renewal: 'none needed',
        }),
      ),
  ];
}

function nameAndStack({ id, resource, stack }: ResolvedInstanceGroup): Pick<GroupChange, 'name' | 'stack'> {
  return { name: nameOfResource(id, resource, stack), stack };
}

/** Describes the changes that take effect only on a new instance. */
function launchChanges(before: ResolvedInstanceGroup, after: ResolvedInstanceGroup): readonly string[] {
  const changedSettingCount = diffSettings(before, after).length;
  const otherFields = Object.keys({ ...before.launchData, ...after.launchData })
    .filter((name) => !DESCRIBED_FIELDS.includes(name))
    .filter((name) => !isDeepStrictEqual(before.launchData[name], after.launchData[name]));
  return [
    ...(before.instanceType === after.instanceType ? [] : [`${before.instanceType} -> ${after.instanceType}`]),
    ...(before.imageId === after.imageId ? [] : [imageChange(before.imageId, after.imageId)]),
    ...(changedSettingCount > 0
      ? [changedSettingCount === 1 ? '1 setting below' : `the ${changedSettingCount} settings below`]
      : []),
    ...(changedSettingCount === 0 && userDataScript(before) !== userDataScript(after) ? ['changed user data'] : []),
    ...(otherFields.length === 0 ? [] : [`${otherFields.join(' and ')} of the launch template`]),
  ];
}

function imageChange(before: string, after: string): string {
  if (isFirstBake(before, after)) return 'the first baked image';
  return isPlaceholderImage(after) ? 'an image that is not baked yet' : 'new AMI';
}

function userDataScript({ launchData }: ResolvedInstanceGroup): string | undefined {
  return extractScript(launchData['UserData']);
}

/** Describes the Auto Scaling group changes that do not replace running instances. */
function groupChanges(before: ResolvedInstanceGroup, after: ResolvedInstanceGroup): readonly string[] {
  const change = (what: string, from: number, to: number) =>
    from === to ? [] : [`${what} ${from} -> ${to} instances`];
  const [oldZones, newZones] = [before, after].map(({ subnets }) => subnets.map(({ zone }) => zone));
  const added = newZones?.filter((zone) => !oldZones?.includes(zone)) ?? [];
  const removed = oldZones?.filter((zone) => !newZones?.includes(zone)) ?? [];
  return [
    ...change('at least', before.machinesMin, after.machinesMin),
    ...change('at most', before.machinesMax, after.machinesMax),
    ...(added.length === 0 ? [] : [`also in ${added.join(', ')}`]),
    ...(removed.length === 0 ? [] : [`no longer in ${removed.join(', ')}`]),
  ];
}

function replacementModeOf({ role, resource }: ResolvedInstanceGroup): ReplacementMode {
  if (role === CASSANDRA_ROLE) return 'by an operator';
  const { AutoScalingInstanceRefresh: refresh, AutoScalingRollingUpdate: rollingUpdate } = resource.UpdatePolicy ?? {};
  if (rollingUpdate !== undefined) return 'one ends first';
  return refresh === undefined ? 'next start' : 'rolled';
}
