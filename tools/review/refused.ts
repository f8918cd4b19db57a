/** Summarizes rejected and breaking changes, merging similar findings. */

import { resourcesByKey } from '../../operator/assembly.ts';
import type { Comparison } from '../guard/compare.ts';
import type { Refusal } from '../guard/refusal.ts';
import { environmentOf, timesOfEnvironment } from '../guard/two-times.ts';
import { nameOfResource, namesText, placesText, typeText } from './words.ts';

export interface RefusedLine extends Omit<Refusal, 'resource'> {
  /** For example `EC2 Volume ring-1 … ring-6`. */
  readonly subject: string;
  readonly where: string;
  /** The resource keys, as the guard prints them. */
  readonly resources: readonly string[];
}

export function refusedLines({ before, after, abandoned, refusals }: Comparison): readonly RefusedLine[] {
  const places = new Map([...resourcesByKey(before), ...resourcesByKey(after)]);
  const found = refusals.flatMap((refusal) => {
    const place = places.get(refusal.resource);
    if (place !== undefined) {
      const { id, resource, stack } = place;
      return [{ refusal, stack, kind: typeText(resource.Type), name: nameOfResource(id, resource, stack) }];
    }
    const stack = [...after, ...abandoned].find(({ name }) => name === refusal.resource);
    return stack === undefined ? [] : [{ refusal, stack, kind: 'stack', name: `\`${stack.layer ?? stack.name}\`` }];
  });
  const alike = Map.groupBy(found, ({ kind, refusal: { what, why, way, isAccepted } }) =>
    JSON.stringify([kind, what, why, way, isAccepted]),
  );
  return [...alike.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const { resource: _, commands, ...rest } = first.refusal;
    return [
      {
        ...rest,
        subject: `${first.kind} ${namesText(group.map(({ name }) => name))}`,
        where: placesText(group, [...before, ...after]),
        resources: group.map(({ refusal }) => refusal.resource),
        ...(commands === undefined ? {} : { commands: group.flatMap(({ refusal }) => refusal.commands ?? []) }),
      },
    ];
  });
}

/** Returns the findings for one environment's stacks. */
export function refusalsIn(name: string, comparison: Comparison): readonly Refusal[] {
  const { before, after } = timesOfEnvironment(comparison, name);
  const own = [...before, ...after, ...comparison.abandoned.filter((stack) => environmentOf(stack) === name)];
  return comparison.refusals.filter(({ resource }) => own.some((stack) => stack.name === resource.split('/')[0]));
}
