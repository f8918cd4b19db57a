/** Finds the instances that a change affects, and whether the deploy or an operator replaces them. */

import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, members } from '../../operator/assembly.ts';
import { isPlaceholderImage } from '../../regions/baked-images.ts';
import type { Machines } from '../topology/machines.ts';
import { scriptOf } from '../topology/user-data.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { isFirstBake } from './images.ts';
import { settingsOfMachine } from './settings.ts';
import { nameOfResource, namesText, placesText } from './words.ts';

/**
 * How the change reaches the instances. These values appear in `--json` output; `RENEWALS` in markdown.ts explains
 * each.
 */
type Renewal = 'rolled' | 'one ends first' | 'by an operator' | 'raised by an operator' | 'next start' | 'none needed';

export interface MachineChange {
  /** For example `webhead`, or `ring-1 … ring-6`. */
  readonly machines: string;
  readonly where: string;
  readonly environments: readonly string[];
  /** For example `c7g.large -> c7g.xlarge`. */
  readonly changes: readonly string[];
  readonly renewal: Renewal;
}

interface Found extends Pick<MachineChange, 'changes' | 'renewal'> {
  readonly name: string;
  readonly stack: AssembledStack;
}

const RING_NODE = 'ring-node';
/** Launch template fields that have a dedicated description. */
const REPORTED = ['ImageId', 'InstanceType', 'UserData'];

export function machineChanges(
  environments: readonly ReviewedEnvironment[],
  all: readonly AssembledStack[],
): readonly MachineChange[] {
  const found = environments.flatMap(({ topologies }) =>
    topologies === undefined ? [] : changesBetween(topologies.before.machines, topologies.after.machines),
  );
  return [...Map.groupBy(found, ({ changes, renewal }) => JSON.stringify([changes, renewal])).values()].flatMap(
    (group) => {
      // Cassandra nodes have different names in each region, so numbered names are grouped by layer.
      const byName = Map.groupBy(group, ({ name, stack }) => (/-\d+$/.test(name) ? `in ${stack.layer}` : name));
      const placed = [...byName.values()].map((sameName) => ({
        sameName,
        where: placesText(sameName, all),
      }));
      return [...Map.groupBy(placed, ({ where }) => where)].flatMap(([where, groups]): readonly MachineChange[] => {
        const alike = groups.flatMap(({ sameName }) => sameName);
        const [first] = alike;
        if (first === undefined) return [];
        return [
          {
            machines: namesText(alike.map(({ name }) => name)),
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

function changesBetween(before: readonly Machines[], after: readonly Machines[]): readonly Found[] {
  const old = new Map(before.map((machine) => [machine.key, machine]));
  const now = new Set(after.map(({ key }) => key));
  return [
    ...after.flatMap((machine): readonly Found[] => {
      const other = old.get(machine.key);
      if (other === undefined) {
        const renewal = machine.role === RING_NODE ? 'raised by an operator' : 'none needed';
        return [{ ...placed(machine), changes: ['new'], renewal }];
      }
      const started = launchChanges(other, machine);
      const changes = [...started, ...groupChanges(other, machine)];
      if (changes.length === 0) return [];
      const isRenewed = started.length > 0 && !isFirstBake(other.imageId, machine.imageId);
      return [{ ...placed(machine), changes, renewal: isRenewed ? renewalOf(machine) : 'none needed' }];
    }),
    ...before
      .filter(({ key }) => !now.has(key))
      .map((machine): Found => ({ ...placed(machine), changes: ['removed'], renewal: 'none needed' })),
  ];
}

function placed({ id, resource, stack }: Machines): Pick<Found, 'name' | 'stack'> {
  return { name: nameOfResource(id, resource, stack), stack };
}

/** Describes the changes that take effect only on a new instance. */
function launchChanges(before: Machines, after: Machines): readonly string[] {
  const settings = settingsOfMachine(before, after).length;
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

function scriptIn({ launchData }: Machines): string | undefined {
  return scriptOf(launchData['UserData']);
}

/** Describes the Auto Scaling group changes that do not replace running instances. */
function groupChanges(before: Machines, after: Machines): readonly string[] {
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

function renewalOf({ role, resource }: Machines): Renewal {
  if (role === RING_NODE) return 'by an operator';
  const refresh = members(resource.UpdatePolicy?.['AutoScalingInstanceRefresh']);
  if (Object.keys(refresh).length === 0) return 'next start';
  return members(refresh['Preferences'])['MinHealthyPercentage'] === 0 ? 'one ends first' : 'rolled';
}
