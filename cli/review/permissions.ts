/**
 * Builds the "IAM permissions" section of `npm run review`: the permissions that a change adds or removes, regardless
 * of how they are grouped into statements.
 */

import { type AssembledStack, keyOf, type StackResource } from '../assembly.ts';
import type { Topology } from '../topology/model.ts';
import { operatorText, resourceTitle, roleTitle } from '../topology/policy-labels.ts';
import { readableText, referenceName } from '../topology/readable.ts';
import { readResourcePolicies, readRoles, type Statement } from '../topology/roles.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { formatLocations, formatNames } from './labels.ts';

export interface PermissionChange {
  readonly change: 'added' | 'removed';
  /** A role, or a resource with a resource-based policy. */
  readonly who: string;
  /**
   * The effect as the report prints it: `may` (Allow) or `must not` (Deny), preceded by the principals for a
   * resource-based policy. `is gone` means that the role or resource was removed.
   */
  readonly rule: string;
  readonly actions: readonly string[];
  readonly resources: readonly string[];
  readonly conditions: string;
  readonly where: string;
}

/** One action on one resource. */
interface Permission {
  readonly who: string;
  readonly rule: string;
  readonly action: string;
  readonly resource: string;
  readonly conditions: string;
}

interface Grant {
  readonly right: Permission;
  readonly stack: AssembledStack;
  /** The key of the role or resource whose policy contains the permission. */
  readonly source: string;
}

const BOUNDARY = 'is limited by the permissions boundary';
const MANAGED_POLICY = 'has the managed policy';
const ATTACHED = [BOUNDARY, MANAGED_POLICY];

export function permissionChanges(
  environments: readonly ReviewedEnvironment[],
  all: readonly AssembledStack[],
): readonly PermissionChange[] {
  const { before, after } = grantsBeforeAndAfter(environments);
  const changes = [...diffGrants(before, after, 'removed', all), ...diffGrants(after, before, 'added', all)];
  // A permissions boundary or managed policy often applies to many roles, so those roles are merged into one line.
  // These lines come first, because a boundary limits every other permission.
  const isAttached = ({ rule }: PermissionChange) => ATTACHED.some((start) => rule.startsWith(start));
  const attached = grouped(changes.filter(isAttached), ({ who: _, ...rest }) => rest).map(([rest, group]) => ({
    ...rest,
    who: formatNames(group.map(({ who }) => who)),
    actions: [],
    resources: [],
  }));
  return [...attached, ...changes.filter((change) => !isAttached(change))];
}

/** Returns the keys of the roles and resources that `permissionChanges` reports. */
export function resourcesWithPermissionChanges(environments: readonly ReviewedEnvironment[]): ReadonlySet<string> {
  const { before, after } = grantsBeforeAndAfter(environments);
  return new Set([...missingIn(before, after), ...missingIn(after, before)].map(({ source }) => source));
}

function grantsBeforeAndAfter(
  environments: readonly ReviewedEnvironment[],
): Record<'before' | 'after', readonly Grant[]> {
  const read = environments.flatMap(({ topologies }) => topologies ?? []);
  return {
    before: read.flatMap(({ before }) => grantsIn(before)),
    after: read.flatMap(({ after }) => grantsIn(after)),
  };
}

function grantsIn({ stacks, values }: Topology): readonly Grant[] {
  const roleGrants = readRoles(stacks, values, referenceName).flatMap((role) => {
    const { stack, resource, managedPolicies, key: source } = role;
    const who = roleTitle(role);
    const boundary = resource.Properties?.['PermissionsBoundary'];
    const attached = [
      ...(boundary === undefined ? [] : [`${BOUNDARY} ${values.text(boundary, stack)}`]),
      ...managedPolicies.map((arn) => `${MANAGED_POLICY} ${arn}`),
    ];
    return [
      ...attached.map((rule) => ({ right: { who, rule, action: '', resource: '', conditions: '' }, stack, source })),
      ...role.statements.flatMap((statement) => expandStatement(statement, who, role)),
    ];
  });
  const resourceGrants = readResourcePolicies(stacks, values, referenceName).flatMap(({ statements, ...place }) =>
    statements.flatMap((statement) =>
      expandStatement(statement, resourceTitle(statements, { ...place, attribute: 'Ref' }), place),
    ),
  );
  return [...roleGrants, ...resourceGrants];
}

function missingIn(grants: readonly Grant[], others: readonly Grant[]): readonly Grant[] {
  const key = ({ right, stack }: Grant) => JSON.stringify([stack.environment, stack.region, right]);
  const known = new Set(others.map(key));
  return grants.filter((one) => !known.has(key(one)));
}

function expandStatement(statement: Statement, who: string, place: StackResource): readonly Grant[] {
  const { stack } = place;
  const texts = (all: readonly string[]) => [...new Set(all.map((text) => readableText(text, stack)))];
  const verb = statement.effect === 'Deny' ? 'must not' : 'may';
  const principals = texts(statement.principals);
  const rule = principals.length === 0 ? verb : `lets ${principals.join(', ')}: ${verb}`;
  const conditions = statement.conditions
    .map(({ operator, key, values }) => `${key} ${operatorText(operator)} ${texts(values).join(' or ')}`)
    .join(' and ');
  return texts(statement.actions).flatMap((action) =>
    texts(statement.resources.length === 0 ? ['*'] : statement.resources).map((resource) => ({
      right: { who, rule, action, resource, conditions },
      stack,
      source: keyOf(place),
    })),
  );
}

function diffGrants(
  grants: readonly Grant[],
  others: readonly Grant[],
  change: PermissionChange['change'],
  all: readonly AssembledStack[],
): readonly PermissionChange[] {
  const holder = ({ right: { who }, stack }: Grant) => JSON.stringify([stack.environment, stack.region, who]);
  const holders = new Set(others.map(holder));
  const found = missingIn(grants, others);
  // A removed role or resource gets one line instead of a list of its permissions.
  const isGone = (one: Grant) => change === 'removed' && !holders.has(holder(one));
  const placed = distinct(
    found.filter((one) => !isGone(one)),
    all,
  );
  const gone = [...Map.groupBy(found.filter(isGone), ({ right: { who } }) => who)].map(([who, group]) => ({
    change,
    who,
    rule: 'is gone',
    actions: [],
    resources: [],
    conditions: '',
    where: formatLocations(group, all),
  }));
  // Group the actions by resource, then merge resources that have the same actions.
  const byResource = grouped(placed, ({ action, ...rest }) => rest).map(([rest, group]) => ({
    ...rest,
    actions: group.map(({ action }) => action),
  }));
  const lines = grouped(byResource, ({ resource, ...rest }) => rest).map(([rest, group]) => ({
    change,
    ...rest,
    resources: group.map(({ resource }) => resource),
  }));
  return [...gone, ...lines];
}

/** Deduplicates permissions and lists the environments and regions of each. */
function distinct(
  found: readonly Grant[],
  all: readonly AssembledStack[],
): readonly (Permission & { readonly where: string })[] {
  return [...Map.groupBy(found, ({ right }) => JSON.stringify(right)).values()].flatMap((alike) => {
    const [first] = alike;
    return first === undefined ? [] : [{ ...first.right, where: formatLocations(alike, all) }];
  });
}

function grouped<Item, Rest extends object>(all: readonly Item[], restOf: (item: Item) => Rest): [Rest, Item[]][] {
  return [...Map.groupBy(all, (item) => JSON.stringify(restOf(item)))].flatMap(([, group]) => {
    const [first] = group;
    return first === undefined ? [] : [[restOf(first), group] as [Rest, Item[]]];
  });
}
