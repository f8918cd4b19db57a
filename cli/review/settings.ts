/**
 * Builds the "Instance settings" section of `npm run review`, which lists changed settings by name. A template diff
 * shows them only as changed user data.
 */

import type { AssembledStack } from '../assembly.ts';
import type { Instances } from '../topology/instances.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { formatLocations, formatNames, mergeSimilar, nameOfResource } from './labels.ts';

interface Setting {
  /**
   * The name of the settings file: an instance role such as `webhead`, or `attach` for the resources that an instance
   * attaches at boot.
   */
  readonly of: string;
  readonly setting: string;
  /** Undefined for an added setting. */
  readonly from?: string | undefined;
  /** Undefined for a removed setting. */
  readonly to?: string | undefined;
}

export interface SettingChange extends Setting {
  /** The affected instances, if only some instances of the role change. */
  readonly machines?: string;
  readonly where: string;
  /** Set if the change breaks something, and describes the damage. */
  readonly warning?: string;
}

const CERTIFICATES_INVALID = 'this invalidates every certificate, since the new key was never published';
const BACKEND_DEFAULT = 'memory';

/** Compares an instance group's settings before and after. */
export function diffSettings(before: Instances, after: Instances): readonly Setting[] {
  const [old, now] = [before.userData.files, after.userData.files];
  return [...new Set([...Object.keys(old), ...Object.keys(now)])].flatMap((of) => {
    const names = new Set([...Object.keys(old[of] ?? {}), ...Object.keys(now[of] ?? {})]);
    return [...names]
      .map((setting) => ({ of, setting, from: old[of]?.[setting], to: now[of]?.[setting] }))
      .filter(({ from, to }) => from !== to);
  });
}

/** Skips added and removed instance groups, where every setting would count as changed. */
export function settingChanges(
  environments: readonly ReviewedEnvironment[],
  all: readonly AssembledStack[],
): readonly SettingChange[] {
  const machines = environments.flatMap(({ topologies }) => topologies?.after.machines ?? []);
  const old = new Map(
    environments.flatMap(({ topologies }) => topologies?.before.machines ?? []).map((one) => [one.key, one]),
  );
  const found = machines.flatMap((machine) => {
    const before = old.get(machine.key);
    if (before === undefined) return [];
    return diffSettings(before, machine).map((change) => ({
      text: JSON.stringify(change),
      stack: machine.stack,
      machine,
    }));
  });
  const changes = mergeSimilar(found).map(({ text, group }): SettingChange => {
    const change = JSON.parse(text) as Setting;
    const stacks = group.map(({ stack }) => stack);
    const others = machines.filter(({ userData, stack }) => change.of in userData.files && stacks.includes(stack));
    const names = group.map(({ machine: { id, resource, stack } }) => nameOfResource(id, resource, stack));
    const where = formatLocations(group, all);
    const warning = warningOf(change);
    return {
      ...change,
      ...(others.length === group.length ? {} : { machines: formatNames(names) }),
      where,
      ...(warning === undefined ? {} : { warning }),
    };
  });
  return changes.toSorted((left, right) => Number(right.warning !== undefined) - Number(left.warning !== undefined));
}

/** Warns if certificates would be signed with a key that was not published in advance. */
function warningOf({ setting, from, to }: Setting): string | undefined {
  if (setting === 'KEYSIGNER_BACKEND')
    return (from ?? BACKEND_DEFAULT) === (to ?? BACKEND_DEFAULT) ? undefined : CERTIFICATES_INVALID;
  if (setting !== 'KEYSIGNER_KMS_KEY_IDS' || from === undefined || to === undefined) return undefined;
  const [signing = ''] = to.split(',');
  return from.split(',').includes(signing) ? undefined : CERTIFICATES_INVALID;
}
