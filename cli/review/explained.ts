/**
 * Removes the resource properties that `npm run review` already reports in its sections on instances, settings and IAM
 * permissions. The "Also changed" section lists changes to the remaining properties.
 */

import { asArray, asObject, keyOf, type Properties, type TemplateValue } from '../assembly.ts';
import type { ResourcePair } from '../guard/before-after.ts';
import type { Instances } from '../topology/instances.ts';
import { scriptOf } from '../topology/user-data.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { resourcesWithPermissionChanges } from './permissions.ts';

/** The policy statement fields that the "IAM permissions" section reports. */
const STATEMENT_FIELDS = ['Effect', 'Principal', 'Action', 'Resource', 'Condition'];
const POLICY_PROPERTIES = ['PolicyDocument', 'KeyPolicy', 'AccessPolicies', 'AccessPolicy', 'ResourcePolicy'];
const SETTING_LINE = /^[A-Z][A-Z0-9_]*=/;

/**
 * @returns a function that maps a resource to `[old properties, new properties]`, both without the properties that are
 * already reported.
 */
export function unexplainedProperties(
  environments: readonly ReviewedEnvironment[],
): (pair: ResourcePair) => readonly Properties[] {
  const topologies = environments.flatMap((environment) => environment.topologies ?? []);
  // Index the Auto Scaling groups. Only groups that exist both before and after the change are compared.
  const old = new Map(topologies.flatMap(({ before }) => before.machines).map((machine) => [machine.key, machine]));
  const compared = topologies.flatMap(({ after }) => after.machines).filter(({ key }) => old.has(key));
  const groups = new Map(compared.map((machine) => [machine.key, machine]));
  const launchTemplates = new Set(compared.map(({ launch }) => keyOf(launch)));
  const policies = resourcesWithPermissionChanges(environments);
  return (pair) => {
    const key = keyOf(pair);
    const both = [pair.old, pair.now];
    if (launchTemplates.has(key)) return both.map(withoutLaunchSettings);
    if (groups.has(key)) {
      // The "Instances" section reports a subnet change only if it changes the group's Availability Zones.
      const subnets = zonesOf(old.get(key)) === zonesOf(groups.get(key)) ? [] : ['VPCZoneIdentifier'];
      return both.map((properties) => omit(properties, ['MinSize', 'MaxSize', ...subnets]));
    }
    return policies.has(key) ? both.map(withoutPermissions) : both;
  };
}

function zonesOf(machines: Instances | undefined): string {
  return [...new Set(machines?.subnets.map(({ zone }) => zone))].sort().join();
}

/**
 * Removes the AMI, the instance type and the `NAME=value` settings in the user data from a launch template's
 * properties.
 */
function withoutLaunchSettings(properties: Properties): Properties {
  const data = asObject(properties['LaunchTemplateData']);
  const lines = scriptOf(data['UserData'])?.split('\n') ?? [];
  const commands = lines.filter((line) => line !== '' && !SETTING_LINE.test(line)).join('\n');
  return { ...properties, LaunchTemplateData: { ...omit(data, ['ImageId', 'InstanceType']), UserData: commands } };
}

function withoutPermissions(properties: Properties): Properties {
  const rest = omit(properties, ['PermissionsBoundary', 'ManagedPolicyArns', 'Policies']);
  const inline = asArray(properties['Policies']).map((policy) => asObject(policy)['PolicyDocument']);
  return {
    ...rest,
    ...Object.fromEntries(POLICY_PROPERTIES.map((name) => [name, unreadFields(properties[name])])),
    Policies: inline.flatMap(unreadFields),
  };
}

/**
 * Returns the fields of each policy statement that the "IAM permissions" section does not report, such as `NotAction`.
 * `Sid` is left out because it grants nothing.
 */
function unreadFields(document: TemplateValue | undefined): readonly Properties[] {
  return asArray(asObject(document)['Statement'])
    .map((statement) => omit(asObject(statement), [...STATEMENT_FIELDS, 'Sid']))
    .filter((rest) => Object.keys(rest).length > 0);
}

function omit(properties: Properties, names: readonly string[]): Properties {
  return Object.fromEntries(Object.entries(properties).filter(([name]) => !names.includes(name)));
}
