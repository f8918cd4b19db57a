/**
 * `picl-idp guard` rules for property changes that AWS rejects on an existing resource, even though the resource type
 * supports updates.
 */

import { isDeepStrictEqual } from 'node:util';
import { asObject, isRetained, keyOf, type Properties, type TemplateValue } from '../topology/assembly.ts';
import { isSyncStack } from '../topology/stores.ts';
import { type BeforeAfter, pairResources, type ResourcePair } from './before-after.ts';
import type { Refusal } from './refusal.ts';
import { immutableProperties } from './stateful.ts';

/** A finding: the change (`what`), the reason that AWS rejects it (`why`) and the steps of a workaround (`way`). */
type Reason = Omit<Refusal, 'resource'>;

/** Rules by resource type, based on the CloudFormation and service API documentation. */
const RULES: Readonly<Record<string, (pair: ResourcePair) => readonly Reason[]>> = {
  'AWS::EC2::Volume': (pair) => [
    ...shrinkingVolume(pair),
    ...immutableChanges(pair, {
      why: 'EC2 cannot change this property of an existing volume.',
      way: 'Keep the old value. A different value requires a new, empty volume with a new logical id.',
    }),
  ],
  'AWS::KMS::Key': (pair) =>
    immutableChanges(pair, {
      why: 'CloudFormation fails instead of replacing the key, which would make all data encrypted with it unreadable.',
      way: 'Keep the old value, and add a new key with a new logical id.',
    }),
  'AWS::OpenSearchService::Domain': (pair) => [...unsupportedEngineChange(pair), ...encryptionSwitchedOff(pair)],
  'AWS::RDS::DBCluster': auroraChanges,
  'AWS::RDS::GlobalCluster': auroraChanges,
};

export function findPropertyRefusals(stackSets: BeforeAfter): readonly Refusal[] {
  return pairResources(stackSets, ...Object.keys(RULES))
    .filter(({ former, resource }) => !isDeepStrictEqual(former, resource))
    .flatMap((pair) =>
      (RULES[pair.resource.Type]?.(pair) ?? []).map((reason) => ({ resource: keyOf(pair), ...reason })),
    );
}

function shrinkingVolume({ former, old: oldProperties, now: newProperties, stack }: ResourcePair): readonly Reason[] {
  const [from, to] = [oldProperties, newProperties].map(({ Size: size }) => Number(size));
  if (from === undefined || to === undefined || !(to < from)) return [];
  // Recreating the environment is an option only if the volume is not retained.
  return [
    {
      what: `shrinks from ${from} to ${to} GiB`,
      why: 'An EBS volume can only grow.',
      way: [
        `Leave its size at ${from} GiB or more.`,
        ...(isRetained(former) || stack.environment === undefined
          ? []
          : [`Or delete and redeploy the environment: \`npx picl-idp destroy ${stack.environment}\`.`]),
      ],
    },
  ];
}

function immutableChanges(
  { resource, old: oldProperties, now: newProperties }: ResourcePair,
  { why, way }: { readonly why: string; readonly way: string },
): readonly Reason[] {
  return immutableProperties(resource.Type)
    .filter((name) => !isDeepStrictEqual(oldProperties[name], newProperties[name]))
    .map((name) => {
      const [from, to] = [oldProperties, newProperties].map((properties) => formatValue(properties[name]));
      return { what: `changes its ${name} from ${from} to ${to}`, why, way: [way] };
    });
}

const ACCOUNTS_CLUSTER_REPLACED = {
  why: 'CloudFormation would replace the cluster, or detach it from the global database, after which the regions diverge.',
  way: 'Keep the old value. To move the writer or restore data, use the commands in docs/operations/aurora.md.',
};
const SYNC_CLUSTER_REPLACED = {
  why: 'CloudFormation would replace the cluster, and the new one would lack Sync data that devices have uploaded.',
  way: 'Keep the old value. To restore data, see "Recover the Sync database" in docs/runbook.md.',
};

function auroraChanges(pair: ResourcePair): readonly Reason[] {
  const advice = isSyncStack(pair.stack) ? SYNC_CLUSTER_REPLACED : ACCOUNTS_CLUSTER_REPLACED;
  const replacements = immutableChanges(pair, advice).map((reason) => ({ ...reason, isBreaking: true as const }));
  const [from = '', to = ''] = [pair.old, pair.now].map(({ EngineVersion: version }) => String(version));
  const refuse = (why: string, way: string) => [
    ...replacements,
    { what: `changes its engine from ${from} to ${to}`, why, way: [way] },
  ];
  if (from !== to && pair.resource.Type === 'AWS::RDS::GlobalCluster')
    return refuse(
      "RDS applies a minor upgrade only to each region's cluster.",
      `Set initialEngineVersion to ${from}. Remove it only to create a deleted global cluster again.`,
    );
  if (from.localeCompare(to, 'en', { numeric: true }) <= 0) return replacements;
  return refuse('RDS cannot downgrade a cluster.', `Leave engineVersion at ${from} or newer.`);
}

function unsupportedEngineChange({
  resource,
  old: oldProperties,
  now: newProperties,
}: ResourcePair): readonly Reason[] {
  const [from, to] = [oldProperties, newProperties].map(({ EngineVersion: version }) => String(version ?? ''));
  if (from === undefined || to === undefined || from === to) return [];
  const isOlder = from.localeCompare(to, 'en', { numeric: true }) > 0;
  const isInPlace = resource.UpdatePolicy?.['EnableVersionUpgrade'] === true;
  if (!isOlder && isInPlace) return [];
  return [
    {
      what: `changes its engine from ${from} to ${to}`,
      why: isOlder
        ? 'OpenSearch Service cannot downgrade a domain.'
        : 'Without EnableVersionUpgrade in its UpdatePolicy, CloudFormation would replace the domain.',
      way: [isOlder ? `Leave the engine at ${from} or newer.` : 'Set EnableVersionUpgrade.'],
    },
  ];
}

function encryptionSwitchedOff({ resource, old: oldProperties, now: newProperties }: ResourcePair): readonly Reason[] {
  return immutableProperties(resource.Type)
    .filter((name) => isEnabled(oldProperties, name) && !isEnabled(newProperties, name))
    .map((name) => ({
      what: `disables ${name}`,
      why: 'OpenSearch Service cannot disable encryption on a domain.',
      way: ['Keep it enabled.'],
    }));
}

function isEnabled(properties: Properties, name: string): boolean {
  return asObject(properties[name])['Enabled'] === true;
}

function formatValue(value: TemplateValue | undefined): string {
  if (value === undefined) return 'none';
  return typeof value === 'object' ? 'another resource' : String(value);
}
