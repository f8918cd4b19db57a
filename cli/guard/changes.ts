/**
 * Finds the deployed resources that a template change would delete or replace, for `picl-idp guard` and
 * `picl-idp review`.
 */

import { isDeepStrictEqual } from 'node:util';
import { fullDiff, type ResourceDifference, ResourceImpact } from '@aws-cdk/cloudformation-diff';
import type { AssembledStack, Resource, Template } from '../topology/assembly.ts';
import { dataLostWith, immutableProperties } from './stateful.ts';

/** Templates by stack name. */
export type Templates = ReadonlyMap<string, Template>;

export function templatesOf(stacks: readonly AssembledStack[]): Templates {
  return new Map(stacks.map(({ name, template }) => [name, template]));
}

/** A deployed resource that the change deletes, replaces, orphans or stops protecting, or whose data expires sooner. */
export interface Loss {
  /** Stack and logical id, as in `prod-us-east-1-data/RingRing1NodeVolume`. */
  readonly resource: string;
  readonly type: string;
  /** The effect on the resource. `is left behind`: it is orphaned. `is retained no more`: it loses a Retain policy. */
  readonly fate:
    | 'is replaced'
    | 'may be replaced'
    | 'is deleted'
    | 'is left behind'
    | 'is retained no more'
    | 'has its retention reduced';
  /** The changed properties that force a replacement, and any Retain policies that were dropped. */
  readonly because: readonly string[];
  /** If the resource appears to have been renamed, its new logical id. */
  readonly movedTo?: string;
  /** Describes the data that is lost. Undefined for stateless resources. */
  readonly lost?: string;
  /** Set if a Retain policy keeps the resource and its data in the account, outside any stack. */
  readonly isRetained?: true;
}

export interface StackSummary {
  readonly stack: string;
  readonly state: 'new' | 'changed' | 'gone';
  readonly added: number;
  readonly changed: number;
  readonly replaced: number;
  readonly removed: number;
}

export interface Changes {
  /** Stateful resources come first. */
  readonly losses: readonly Loss[];
  /** The changed stacks, sorted by name. */
  readonly stacks: readonly StackSummary[];
}

/** Explains the consequences of orphaning a retained resource. */
export const RETAINED_TEXT =
  'It stays in the account with its data, is billed until you delete it, and its name may conflict with a later deploy.';

const EMPTY_TEMPLATE: Template = { Resources: {} };
const FATE_BY_IMPACT: Partial<Record<ResourceImpact, Loss['fate']>> = {
  [ResourceImpact.WILL_REPLACE]: 'is replaced',
  [ResourceImpact.MAY_REPLACE]: 'may be replaced',
  [ResourceImpact.WILL_DESTROY]: 'is deleted',
  [ResourceImpact.WILL_ORPHAN]: 'is left behind',
};

/** Compares deployed templates with new ones. A removed stack loses all of its resources; a new stack loses none. */
export function compareTemplates(before: Templates, after: Templates): Changes {
  const names = [...new Set([...before.keys(), ...after.keys()])].sort();
  const remainingDnsNames = new Set(
    [...after.values()].flatMap((template) => Object.values(template.Resources).flatMap(publicDnsName)),
  );
  const stackResults = names.map((stack) =>
    compareStack(stack, before.get(stack), after.get(stack), remainingDnsNames),
  );
  const losses = stackResults.flatMap((stackResult) => stackResult.losses);
  return {
    losses: [...losses.filter(({ lost }) => lost !== undefined), ...losses.filter(({ lost }) => lost === undefined)],
    stacks: stackResults.flatMap(({ summary }) => summary ?? []),
  };
}

/** @param remainingDnsNames the public DNS names that exist after the change. */
function compareStack(
  stack: string,
  before: Template | undefined,
  after: Template | undefined,
  remainingDnsNames: ReadonlySet<string>,
) {
  // Most stacks are unchanged, and a full diff is slow.
  if (isDeepStrictEqual(before, after)) return { losses: [], summary: undefined };
  const diff = fullDiff(before ?? EMPTY_TEMPLATE, after ?? EMPTY_TEMPLATE);
  const changes = Object.entries(diff.resources.changes).filter(([, { isDifferent }]) => isDifferent);
  const added = changes.filter(([, { isAddition }]) => isAddition);
  const losses = changes.flatMap(([id, change]) => {
    // DNS records are stateless, but removing the last record for a public name counts as a loss too.
    const loss = findLoss(stack, id, change, added);
    if (loss === undefined) return [];
    const [name] = publicDnsName({ Type: loss.type, Properties: change.oldProperties ?? {} });
    return [
      name === undefined || remainingDnsNames.has(name)
        ? loss
        : { ...loss, lost: 'access for clients that use this DNS name' },
    ];
  });
  const removed = changes.filter(([, { isRemoval }]) => isRemoval).length;
  const replaced = losses.filter(({ fate }) => fate !== 'is retained no more').length - removed;
  const summary: StackSummary = {
    stack,
    state: before === undefined ? 'new' : after === undefined ? 'gone' : 'changed',
    added: added.length,
    changed: changes.length - added.length - removed - replaced,
    replaced,
    removed,
  };
  return { losses, summary: diff.isEmpty && before !== undefined && after !== undefined ? undefined : summary };
}

/** Returns the name of a public A or AAAA record. Private and domain validation records yield nothing. */
function publicDnsName({ Type: type, Properties: properties = {} }: Resource): readonly string[] {
  const { HostedZoneId: zone, Name: name, Type: recordType } = properties;
  const isAddressRecord = type === 'AWS::Route53::RecordSet' && (recordType === 'A' || recordType === 'AAAA');
  // Only the public zone has a literal id, because it is created outside the templates.
  return isAddressRecord && typeof zone === 'string' && typeof name === 'string' ? [name] : [];
}

function findLoss(
  stack: string,
  id: string,
  change: ResourceDifference,
  added: readonly (readonly [string, ResourceDifference])[],
): Loss | undefined {
  const type = change.oldResourceType ?? '';
  const replacementCauses = replacingProperties(type, change);
  const lost = replacementCauses.length > 0 && staysReadable(type, change) ? undefined : dataLostWith(type, stack);
  const droppedPolicies = lost === undefined ? [] : droppedRetainPolicies(change);
  const fate = fateOf(change, replacementCauses) ?? (droppedPolicies.length > 0 ? 'is retained no more' : undefined);
  if (fate === undefined) return undefined;
  const causes = [...replacementCauses, ...droppedPolicies];
  const movedTo = change.isRemoval ? findRenamedResource(change, added) : undefined;
  const isRetained = lost !== undefined && isOrphaned(fate, change);
  return {
    resource: `${stack}/${id}`,
    type,
    fate,
    because: causes,
    ...(movedTo === undefined ? {} : { movedTo }),
    ...(lost === undefined ? {} : { lost }),
    ...(isRetained ? { isRetained } : {}),
  };
}

function isOrphaned(fate: Loss['fate'], { newValue }: ResourceDifference): boolean {
  return fate === 'is left behind' || (fate === 'is replaced' && newValue?.['UpdateReplacePolicy'] === 'Retain');
}

/** A replaced log group that is retained loses nothing: its logs stay readable under the old name. */
function staysReadable(type: string, { newValue }: ResourceDifference): boolean {
  return type === 'AWS::Logs::LogGroup' && newValue?.['UpdateReplacePolicy'] === 'Retain';
}

function fateOf(change: ResourceDifference, causes: readonly string[]): Loss['fate'] | undefined {
  // A resource cannot change type in place, so this counts as a replacement.
  if (change.resourceTypeChanged && change.isUpdate) return 'is replaced';
  return FATE_BY_IMPACT[change.changeImpact] ?? (causes.length > 0 ? 'may be replaced' : undefined);
}

function replacingProperties(type: string, { isUpdate, propertyUpdates }: ResourceDifference): readonly string[] {
  if (!isUpdate) return [];
  return Object.entries(propertyUpdates)
    .filter(([name, { changeImpact, isDifferent }]) => {
      return (
        (changeImpact !== undefined && changeImpact in FATE_BY_IMPACT) ||
        (isDifferent && immutableProperties(type).includes(name))
      );
    })
    .map(([name]) => name);
}

/** Lists the Retain policies that the change drops, which exposes the resource to a later deletion or replacement. */
function droppedRetainPolicies({ isUpdate, oldValue, newValue }: ResourceDifference): readonly string[] {
  if (!isUpdate) return [];
  // The two policies differ only while the resource is being created.
  const retains = (policy: unknown) => policy === 'Retain' || policy === 'RetainExceptOnCreate';
  return (['DeletionPolicy', 'UpdateReplacePolicy'] as const).filter(
    (policy) => retains(oldValue?.[policy]) && !retains(newValue?.[policy]),
  );
}

/** Guesses a rename: an added resource with identical properties, or the only added resource of that type. */
function findRenamedResource(
  { oldResourceType, oldProperties }: ResourceDifference,
  added: readonly (readonly [string, ResourceDifference])[],
): string | undefined {
  const candidates = added.filter(([, { newResourceType }]) => newResourceType === oldResourceType);
  const serialized = JSON.stringify(oldProperties);
  const identical = candidates.find(([, { newProperties }]) => JSON.stringify(newProperties) === serialized);
  return (identical ?? (candidates.length === 1 ? candidates[0] : undefined))?.[0];
}
