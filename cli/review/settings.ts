/**
 * Builds the "Instance settings" section of `picl-idp review`, which lists changed settings by name. A template diff
 * shows them only as changed user data.
 */

import { formatLocations, formatNames, mergeSimilar, nameOfResource } from '../plan/labels.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { ResolvedInstanceGroup } from '../topology/instances.ts';
import type { ReviewedEnvironment } from './environments.ts';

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
const SIGN_UP_CLOSES =
  "this closes sign-up: new users need an invitation or an entry in signUpAllow. Existing accounts keep working. To keep it open, set signUp: 'open'";
const BACKEND_DEFAULT = 'memory';

/** Compares an instance group's settings before and after. */
export function diffSettings(before: ResolvedInstanceGroup, after: ResolvedInstanceGroup): readonly Setting[] {
  const oldFiles = before.userData.files;
  const newFiles = after.userData.files;
  return [...new Set([...Object.keys(oldFiles), ...Object.keys(newFiles)])].flatMap((file) => {
    const names = new Set([...Object.keys(oldFiles[file] ?? {}), ...Object.keys(newFiles[file] ?? {})]);
    return [...names]
      .map((setting) => ({ of: file, setting, from: oldFiles[file]?.[setting], to: newFiles[file]?.[setting] }))
      .filter(({ from, to }) => from !== to);
  });
}

/** Skips added and removed instance groups, where every setting would count as changed. */
export function settingChanges(
  environments: readonly ReviewedEnvironment[],
  allStacks: readonly AssembledStack[],
): readonly SettingChange[] {
  const newGroups = environments.flatMap(({ topologies }) => topologies?.after.machines ?? []);
  const oldGroups = new Map(
    environments
      .flatMap(({ topologies }) => topologies?.before.machines ?? [])
      .map((oldGroup) => [oldGroup.key, oldGroup]),
  );
  const groupChanges = newGroups.flatMap((instanceGroup) => {
    const before = oldGroups.get(instanceGroup.key);
    if (before === undefined) return [];
    return diffSettings(before, instanceGroup).map((change) => ({
      text: JSON.stringify(change),
      stack: instanceGroup.stack,
      machine: instanceGroup,
    }));
  });
  const changes = mergeSimilar(groupChanges).map(({ text, group }): SettingChange => {
    const change = JSON.parse(text) as Setting;
    const stacks = group.map(({ stack }) => stack);
    const groupsWithFile = newGroups.filter(
      ({ userData, stack }) => change.of in userData.files && stacks.includes(stack),
    );
    const names = group.map(({ machine: { id, resource, stack } }) => nameOfResource(id, resource, stack));
    const where = formatLocations(group, allStacks);
    const warning = warningOf(change);
    return {
      ...change,
      ...(groupsWithFile.length === group.length ? {} : { machines: formatNames(names) }),
      where,
      ...(warning === undefined ? {} : { warning }),
    };
  });
  return changes.toSorted((left, right) => Number(right.warning !== undefined) - Number(left.warning !== undefined));
}

/** Warns if sign-up closes, or if certificates would be signed with a key that was not published in advance. */
function warningOf({ setting, from, to }: Setting): string | undefined {
  if (setting === 'BOX_SIGN_UP' || setting === 'DBWRITER_SIGN_UP') return to === 'closed' ? SIGN_UP_CLOSES : undefined;
  if (setting === 'KEYSIGNER_BACKEND')
    return (from ?? BACKEND_DEFAULT) === (to ?? BACKEND_DEFAULT) ? undefined : CERTIFICATES_INVALID;
  if (setting !== 'KEYSIGNER_KMS_KEY_IDS' || from === undefined || to === undefined) return undefined;
  const [signingKeyId = ''] = to.split(',');
  return from.split(',').includes(signingKeyId) ? undefined : CERTIFICATES_INVALID;
}
