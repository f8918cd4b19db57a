/** Detects exports that are removed or changed while a deployed stack imports them. CloudFormation rejects both. */

import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, keyOf, referredId, type TemplateValue } from '../../operator/assembly.ts';
import type { Loss } from './changes.ts';
import { commandsOf, deletionCommands, deployOrder, importersOf, usersOfGone } from './deploy-order.ts';
import type { Refusal } from './refusal.ts';
import { readReferences } from './stack-references.ts';
import { environmentOf, type TwoTimes, timesOfEnvironment } from './two-times.ts';
import { onlyWatches } from './watching-stacks.ts';

/**
 * @param losses identifies replaced resources, whose exported values change even though the template's output does not.
 */
export function refusedExports(times: TwoTimes, losses: readonly Loss[]): readonly Refusal[] {
  const replaced = new Set(losses.filter(({ fate }) => fate === 'is replaced').map(({ resource }) => resource));
  const [before, after] = [readReferences(times.before), readReferences(times.after)];
  return [...before.values()].flatMap((old): readonly Refusal[] => {
    const { name } = old.stack;
    const now = after.get(name)?.exports;
    // A stack that is removed from the app stays deployed, with its exports.
    if (now === undefined) return [];
    const kept = [...old.exports.keys()].filter((one) => now.has(one));
    const isReplaced = (one: string) =>
      replaced.has(keyOf({ stack: old.stack, id: referredId(old.exports.get(one)) ?? '' }));
    const isChanged = (one: string) => !isReplaced(one) && isOther(old.exports.get(one), now.get(one));
    const stacksOf = (names: readonly string[]) => names.flatMap((one) => before.get(one)?.stack ?? []);
    const users = stacksOf(usersOfGone(name, before, after));
    const usersOfReplaced = stacksOf(importersOf(old, kept.filter(isReplaced), before));
    const usersOfOther = stacksOf(importersOf(old, kept.filter(isChanged), before));
    return [
      ...(users.length === 0 ? [] : [goneRefusal(name, users, commandsBefore(old.stack, times))]),
      ...(usersOfReplaced.length === 0 ? [] : [changedRefusal(name, usersOfReplaced, REPLACED)]),
      ...(usersOfOther.length === 0 ? [] : [changedRefusal(name, usersOfOther, OTHER_VALUE)]),
    ];
  });
}

/**
 * Whether an export's value differs. `Ref` and `Fn::GetAtt` on the same resource may yield the same id, so they count
 * as equal.
 */
function isOther(from: TemplateValue | undefined, to: TemplateValue | undefined): boolean {
  const id = referredId(from);
  return !isDeepStrictEqual(from, to) && (id === undefined || id !== referredId(to));
}

/** Returns the commands that remove all imports of the stack's dropped exports, or undefined if no order works. */
function commandsBefore(stack: AssembledStack, times: TwoTimes): readonly string[] | undefined {
  const order = deployOrder(timesOfEnvironment(times, environmentOf(stack)));
  const until = order?.findIndex(({ stacks }) => stacks.some(({ name }) => name === stack.name));
  return order?.slice(0, until).flatMap((wave) => commandsOf(wave, times.after));
}

function goneRefusal(name: string, users: readonly AssembledStack[], commands: readonly string[] | undefined): Refusal {
  return {
    resource: name,
    what: `removes an export that ${importing(users)}`,
    why: 'CloudFormation cannot delete an export while a deployed stack imports it.',
    ...(commands === undefined
      ? {
          way: [
            "Keep the exports for one deploy with the stack's `exportValue`, so that the other stacks can drop their imports.",
            'Deploy, remove `exportValue`, and deploy again.',
          ],
        }
      : { way: [], commands, isMatterOfOrder: true as const }),
  };
}

interface ExportChange {
  readonly verb: string;
  readonly way: readonly string[];
}

const REPLACED: ExportChange = {
  verb: 'replaces',
  way: [
    'Keep the old resource and add the new one next to it (a zone with a new `slot`, or a resource with a new id). Deploy.',
    'Remove the old resource and deploy again.',
  ],
};
const OTHER_VALUE: ExportChange = {
  verb: 'changes the value of',
  way: ['Keep the old value, and export the new one under another name.'],
};

function changedRefusal(name: string, users: readonly AssembledStack[], { verb, way }: ExportChange): Refusal {
  return {
    resource: name,
    what: `${verb} an export that ${importing(users)}`,
    why: 'CloudFormation cannot update an export while a deployed stack imports it.',
    ...(users.every(onlyWatches) ? { way: [], commands: users.flatMap(deletionCommands) } : { way }),
  };
}

/** Names the importers by layer only, since they are always in the exporter's region. */
function importing(users: readonly AssembledStack[]): string {
  const layers = users.map(({ layer, name }) => `\`${layer ?? name}\``);
  return users.length === 1 ? `stack ${layers[0]} imports` : `stacks ${layers.join(', ')} import`;
}
