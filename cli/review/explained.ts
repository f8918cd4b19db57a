/** Strips the properties that the instance and permission sections already report, so that the rest can be listed. */

import { asArray, asObject, keyOf, type Properties, type TemplateValue } from '../assembly.ts';
import type { ResourcePair } from '../guard/before-after.ts';
import type { Instances } from '../topology/instances.ts';
import { scriptOf } from '../topology/user-data.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { resourcesWithPermissionChanges } from './permissions.ts';

/** The fields of a policy statement that the section on permissions reads. */
const STATEMENT_FIELDS = ['Effect', 'Principal', 'Action', 'Resource', 'Condition'];
const POLICY_PROPERTIES = ['PolicyDocument', 'KeyPolicy', 'AccessPolicies', 'AccessPolicy', 'ResourcePolicy'];
const SETTING_LINE = /^[A-Z][A-Z0-9_]*=/;

/** @returns a function that gives the old and the new properties of a resource, without what another section reports. */
export function unexplainedProperties(
  environments: readonly ReviewedEnvironment[],
): (pair: ResourcePair) => readonly Properties[] {
  const topologies = environments.flatMap((environment) => environment.topologies ?? []);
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
      const subnets = zonesOf(old.get(key)) === zonesOf(groups.get(key)) ? [] : ['VPCZoneIdentifier'];
      return both.map((properties) => omit(properties, ['MinSize', 'MaxSize', ...subnets]));
    }
    return policies.has(key) ? both.map(withoutPermissions) : both;
  };
}

function zonesOf(machines: Instances | undefined): string {
  return [...new Set(machines?.subnets.map(({ zone }) => zone))].sort().join();
}

/** Keeps the user data lines that are not settings. */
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

/** Covers fields such as `NotAction`. `Sid` is ignored because it grants nothing. */
function unreadFields(document: TemplateValue | undefined): readonly Properties[] {
  return asArray(asObject(document)['Statement'])
    .map((statement) => omit(asObject(statement), [...STATEMENT_FIELDS, 'Sid']))
    .filter((rest) => Object.keys(rest).length > 0);
}

function omit(properties: Properties, names: readonly string[]): Properties {
  return Object.fromEntries(Object.entries(properties).filter(([name]) => !names.includes(name)));
}
