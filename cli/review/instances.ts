/**
 * Builds the "Instances" section of `npm run review`: the instances that a change affects, and whether the deploy or an
 * operator replaces them.
 */

import { isDeepStrictEqual } from 'node:util';
import { isPlaceholderImage } from '../../regions/baked-images.ts';
import { type AssembledStack, asObject } from '../assembly.ts';
import type { Instances } from '../topology/instances.ts';
import { scriptOf } from '../topology/user-data.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { isFirstBake } from './images.ts';
import { formatLocations, formatNames, nameOfResource } from './labels.ts';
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
type Renewal = 'rolled' | 'one ends first' | 'by an operator' | 'raised by an operator' | 'next start' | 'none needed';

export interface InstanceChange {
  /** The names of the instances, for example `webhead` or `ring-1 … ring-6` (Cassandra nodes). */
  readonly machines: string;
  readonly where: string;
  readonly environments: readonly string[];
  /** For example `c7g.large -> c7g.xlarge`. */
  readonly changes: readonly string[];
  readonly renewal: Renewal;
}

interface GroupChange extends Pick<InstanceChange, 'changes' | 'renewal'> {
  readonly name: string;
  readonly stack: AssembledStack;
}

const RING_NODE = 'ring-node';
/** Launch template fields that have a dedicated description. */
const REPORTED = ['ImageId', 'InstanceType', 'UserData'];

export function instanceChanges(
  environments: readonly ReviewedEnvironment[],
  all: readonly AssembledStack[],
): readonly InstanceChange[] {
  const found = environments.flatMap(({ topologies }) =>
    topologies === undefined ? [] : changesBetween(topologies.before.machines, topologies.after.machines),
  );
  return [...Map.groupBy(found, ({ changes, renewal }) => JSON.stringify([changes, renewal])).values()].flatMap(
    (group) => {
      // Cassandra nodes have different names in each region, so numbered names are grouped by layer.
      const byName = Map.groupBy(group, ({ name, stack }) => (/-\d+$/.test(name) ? `in ${stack.layer}` : name));
      const placed = [...byName.values()].map((sameName) => ({
        sameName,
        where: formatLocations(sameName, all),
      }));
      return [...Map.groupBy(placed, ({ where }) => where)].flatMap(([where, groups]): readonly InstanceChange[] => {
        const alike = groups.flatMap(({ sameName }) => sameName);
        const [first] = alike;
        if (first === undefined) return [];
        return [
          {
            machines: formatNames(alike.map(({ name }) => name)),
            where,
            environments: [...new Set(alike.flatMap(({ stack }) => stack.environment ?? []))],
            changes: first.changes,
            renewal: first.renewal,
          },
        ];
      });
    },
  );
}

function changesBetween(before: readonly Instances[], after: readonly Instances[]): readonly GroupChange[] {
  const old = new Map(before.map((instanceGroup) => [instanceGroup.key, instanceGroup]));
  const now = new Set(after.map(({ key }) => key));
  return [
    ...after.flatMap((instanceGroup): readonly GroupChange[] => {
      const other = old.get(instanceGroup.key);
      if (other === undefined) {
        const renewal = instanceGroup.role === RING_NODE ? 'raised by an operator' : 'none needed';
        return [{ ...placed(instanceGroup), changes: ['new'], renewal }];
      }
      const started = launchChanges(other, instanceGroup);
      const changes = [...started, ...groupChanges(other, instanceGroup)];
      if (changes.length === 0) return [];
      const isRenewed = started.length > 0 && !isFirstBake(other.imageId, instanceGroup.imageId);
      return [{ ...placed(instanceGroup), changes, renewal: isRenewed ? renewalOf(instanceGroup) : 'none needed' }];
    }),
    ...before
      .filter(({ key }) => !now.has(key))
      .map(
        (instanceGroup): GroupChange => ({ ...placed(instanceGroup), changes: ['removed'], renewal: 'none needed' }),
      ),
  ];
}

function placed({ id, resource, stack }: Instances): Pick<GroupChange, 'name' | 'stack'> {
  return { name: nameOfResource(id, resource, stack), stack };
}

/** Describes the changes that take effect only on a new instance. */
function launchChanges(before: Instances, after: Instances): readonly string[] {
  const settings = diffSettings(before, after).length;
  const others = Object.keys({ ...before.launchData, ...after.launchData })
    .filter((name) => !REPORTED.includes(name))
    .filter((name) => !isDeepStrictEqual(before.launchData[name], after.launchData[name]));
  return [
    ...(before.instanceType === after.instanceType ? [] : [`${before.instanceType} -> ${after.instanceType}`]),
    ...(before.imageId === after.imageId ? [] : [imageChange(before.imageId, after.imageId)]),
    ...(settings > 0 ? [settings === 1 ? '1 setting below' : `the ${settings} settings below`] : []),
    ...(settings === 0 && scriptIn(before) !== scriptIn(after) ? ['changed user data'] : []),
    ...(others.length === 0 ? [] : [`${others.join(' and ')} of the launch template`]),
  ];
}

function imageChange(before: string, after: string): string {
  if (isFirstBake(before, after)) return 'the first baked image';
  return isPlaceholderImage(after) ? 'an image that is not baked yet' : 'new AMI';
}

function scriptIn({ launchData }: Instances): string | undefined {
  return scriptOf(launchData['UserData']);
}

/** Describes the Auto Scaling group changes that do not replace running instances. */
function groupChanges(before: Instances, after: Instances): readonly string[] {
  const change = (what: string, from: number, to: number) =>
    from === to ? [] : [`${what} ${from} -> ${to} instances`];
  const [old, now] = [before, after].map(({ subnets }) => subnets.map(({ zone }) => zone));
  const added = now?.filter((zone) => !old?.includes(zone)) ?? [];
  const gone = old?.filter((zone) => !now?.includes(zone)) ?? [];
  return [
    ...change('at least', before.machinesMin, after.machinesMin),
    ...change('at most', before.machinesMax, after.machinesMax),
    ...(added.length === 0 ? [] : [`also in ${added.join(', ')}`]),
    ...(gone.length === 0 ? [] : [`no longer in ${gone.join(', ')}`]),
  ];
}

function renewalOf({ role, resource }: Instances): Renewal {
  if (role === RING_NODE) return 'by an operator';
  const refresh = asObject(resource.UpdatePolicy?.['AutoScalingInstanceRefresh']);
  if (Object.keys(refresh).length === 0) return 'next start';
  return asObject(refresh['Preferences'])['MinHealthyPercentage'] === 0 ? 'one ends first' : 'rolled';
}
