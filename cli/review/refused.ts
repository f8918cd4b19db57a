/**
 * Builds the "Rejected by AWS" and "Breaking changes" sections of `picl-idp review` from refusals. A refusal is a
 * finding that AWS would reject a change, or that the change would break the running system. Similar refusals are
 * merged into one line.
 */

import { environmentOf, filterByEnvironment } from '../guard/before-after.ts';
import type { Comparison } from '../guard/compare.ts';
import type { Refusal } from '../guard/refusal.ts';
import { formatLocations, formatNames, nameOfResource, typeText } from '../plan/labels.ts';
import { resourcesByKey } from '../topology/assembly.ts';

export interface RefusedLine extends Omit<Refusal, 'resource'> {
  /** For example `EC2 Volume ring-1 … ring-6`. */
  readonly subject: string;
  readonly where: string;
  /** The `STACK/LOGICAL-ID` keys of the resources, as `picl-idp guard` prints them. */
  readonly resources: readonly string[];
}

export function refusedLines({ before, after, abandoned, refusals }: Comparison): readonly RefusedLine[] {
  const entries = new Map([...resourcesByKey(before), ...resourcesByKey(after)]);
  const namedRefusals = refusals.flatMap((refusal) => {
    const entry = entries.get(refusal.resource);
    if (entry !== undefined) {
      const { id, resource, stack } = entry;
      return [{ refusal, stack, kind: typeText(resource.Type), name: nameOfResource(id, resource, stack) }];
    }
    const stack = [...after, ...abandoned].find(({ name }) => name === refusal.resource);
    return stack === undefined ? [] : [{ refusal, stack, kind: 'stack', name: `\`${stack.layer ?? stack.name}\`` }];
  });
  const similar = Map.groupBy(namedRefusals, ({ kind, refusal: { what, why, way: workaround, isAccepted } }) =>
    JSON.stringify([kind, what, why, workaround, isAccepted]),
  );
  return [...similar.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const { resource: _, commands, ...rest } = first.refusal;
    return [
      {
        ...rest,
        subject: `${first.kind} ${formatNames(group.map(({ name }) => name))}`,
        where: formatLocations(group, [...before, ...after]),
        resources: group.map(({ refusal }) => refusal.resource),
        ...(commands === undefined ? {} : { commands: group.flatMap(({ refusal }) => refusal.commands ?? []) }),
      },
    ];
  });
}

/** Returns the refusals for one environment, including stacks that it left behind in a previous AWS account. */
export function refusalsIn(name: string, comparison: Comparison): readonly Refusal[] {
  const { before, after } = filterByEnvironment(comparison, name);
  const environmentStacks = [
    ...before,
    ...after,
    ...comparison.abandoned.filter((stack) => environmentOf(stack) === name),
  ];
  return comparison.refusals.filter(({ resource }) =>
    environmentStacks.some((stack) => stack.name === resource.split('/')[0]),
  );
}
