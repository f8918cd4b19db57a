/** Orders stack deploys and deletions so that no export is removed while another stack still imports it. */

import type { AssembledStack } from '../assembly.ts';
import { type BeforeAfter, isSameStack } from './before-after.ts';
import { type References, readReferences } from './stack-references.ts';

type ByStack = ReadonlyMap<string, References>;

/** A batch of stacks that can be deployed, or deleted, independently of each other. */
export interface Wave {
  readonly act: 'deploy' | 'delete';
  readonly stacks: readonly AssembledStack[];
}

/**
 * Schedules deploys as early and deletions as late as possible, so that resources still in use are removed last.
 * @param stackSets the stacks of one environment.
 * @returns undefined if the dependencies are circular.
 */
export function deployOrder(stackSets: BeforeAfter): readonly Wave[] | undefined {
  const [before, after] = [readReferences(stackSets.before), readReferences(stackSets.after)];
  const pending = new Map(
    [...stackSets.after, ...stackSets.before.filter(({ name }) => !after.has(name))]
      .filter(({ name }) => !isSameStack(before.get(name)?.stack, after.get(name)?.stack))
      .map((stack) => [stack.name, stack]),
  );
  const isPending = (name: string) => pending.has(name);
  const waves: Wave[] = [];
  while (pending.size > 0) {
    const ready = [...pending.values()].filter(({ name }) => {
      return (
        !importersOfRemovedExports(name, before, after).some(isPending) &&
        !pendingProducers(name, before, after).some(isPending)
      );
    });
    const deployed = ready.filter(({ name }) => after.has(name));
    const wave: Wave = deployed.length > 0 ? { act: 'deploy', stacks: deployed } : { act: 'delete', stacks: ready };
    if (wave.stacks.length === 0) return undefined;
    for (const { name } of wave.stacks) pending.delete(name);
    waves.push(wave);
  }
  return waves;
}

/** Returns a wave's shell commands. @param all every stack of the app, to ensure that wildcards match only the wave. */
export function commandsOf({ act, stacks }: Wave, all: readonly AssembledStack[]): readonly string[] {
  if (act === 'delete') return stacks.flatMap(deletionCommands);
  return [`npx cdk deploy --exclusively ${selectors(stacks, all).join(' ')}`];
}

/** Returns AWS CLI commands that delete a stack, which also work after it is removed from the CDK app. */
export function deletionCommands({ name, region, terminationProtection }: AssembledStack): readonly string[] {
  const stackArgs = `--region ${region} --stack-name ${name}`;
  return [
    ...(terminationProtection
      ? [`aws cloudformation update-termination-protection ${stackArgs} --no-enable-termination-protection`]
      : []),
    `aws cloudformation delete-stack ${stackArgs}`,
    `aws cloudformation wait stack-delete-complete ${stackArgs}`,
  ];
}

/** Returns stack names, or a wildcard if all stacks of a layer are included. */
function selectors(stacks: readonly AssembledStack[], all: readonly AssembledStack[]): readonly string[] {
  return [...Map.groupBy(stacks, ({ environment, layer }) => `${environment}-*-${layer}`)].flatMap(([pattern, own]) => {
    const [first] = own;
    const count = all.filter(
      ({ environment, layer }) => environment === first?.environment && layer === first?.layer,
    ).length;
    return own.length > 1 && own.length === count ? [`'${pattern}'`] : own.map(({ name }) => name);
  });
}

/** Lists the deployed stacks that import an export which this stack removes. */
export function importersOfRemovedExports(name: string, before: ByStack, after: ByStack): readonly string[] {
  const old = before.get(name);
  if (old === undefined) return [];
  const kept = after.get(name)?.exports;
  const removed = [...old.exports.keys()].filter((one) => kept?.has(one) !== true);
  return importersOf(old, removed, before);
}

/** Lists the stacks that import any of the named exports. Exports are regional. */
export function importersOf({ stack }: References, names: readonly string[], all: ByStack): readonly string[] {
  if (names.length === 0) return [];
  return [...all.values()]
    .filter((other) => other.stack.region === stack.region && other.stack.name !== stack.name)
    .filter(({ imports }) => names.some((one) => imports.has(one)))
    .map((other) => other.stack.name);
}

/** Lists the stacks that must first deploy a new export or output that this stack uses. */
function pendingProducers(name: string, before: ByStack, after: ByStack): readonly string[] {
  const next = after.get(name);
  if (next === undefined) return [];
  return [...after.values()]
    .filter(({ stack }) => stack.name !== name)
    .filter(({ stack, exports }) => {
      const old = before.get(stack.name);
      const isImported = (one: string) => next.imports.has(one) && old?.exports.has(one) !== true;
      const isRead = (one: string) =>
        next.reads.has(`${stack.name}/${one}`) && old?.stack.template.Outputs?.[one] === undefined;
      const isSameRegion = stack.region === next.stack.region;
      return (
        (isSameRegion && [...exports.keys()].some(isImported)) || Object.keys(stack.template.Outputs ?? {}).some(isRead)
      );
    })
    .map(({ stack }) => stack.name);
}
