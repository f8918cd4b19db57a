/** Orders stack deploys and deletions so that no export is removed while another stack still imports it. */

import type { AssembledStack } from '../topology/assembly.ts';
import { type BeforeAfter, isSameStack } from './before-after.ts';
import { type References, readReferences } from './stack-references.ts';

type ReferencesByStack = ReadonlyMap<string, References>;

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
  const before = readReferences(stackSets.before);
  const after = readReferences(stackSets.after);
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
    const toDeploy = ready.filter(({ name }) => after.has(name));
    const wave: Wave = toDeploy.length > 0 ? { act: 'deploy', stacks: toDeploy } : { act: 'delete', stacks: ready };
    if (wave.stacks.length === 0) return undefined;
    for (const { name } of wave.stacks) pending.delete(name);
    waves.push(wave);
  }
  return waves;
}

/** Returns a wave's shell commands. @param allStacks every stack of the app, to ensure that wildcards match only the wave. */
export function waveCommands({ act, stacks }: Wave, allStacks: readonly AssembledStack[]): readonly string[] {
  if (act === 'delete') return stacks.flatMap(deletionCommands);
  return [`npx cdk deploy --exclusively ${stackSelectors(stacks, allStacks).join(' ')}`];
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
function stackSelectors(stacks: readonly AssembledStack[], allStacks: readonly AssembledStack[]): readonly string[] {
  return [...Map.groupBy(stacks, ({ environment, layer }) => `${environment}-*-${layer}`)].flatMap(
    ([pattern, layerStacks]) => {
      const [first] = layerStacks;
      const stacksInLayer = allStacks.filter(
        ({ environment, layer }) => environment === first?.environment && layer === first?.layer,
      ).length;
      return layerStacks.length > 1 && layerStacks.length === stacksInLayer
        ? [`'${pattern}'`]
        : layerStacks.map(({ name }) => name);
    },
  );
}

/** Lists the deployed stacks that import an export which this stack removes. */
export function importersOfRemovedExports(
  name: string,
  before: ReferencesByStack,
  after: ReferencesByStack,
): readonly string[] {
  const oldReferences = before.get(name);
  if (oldReferences === undefined) return [];
  const remainingExports = after.get(name)?.exports;
  const removed = [...oldReferences.exports.keys()].filter((exportName) => remainingExports?.has(exportName) !== true);
  return importersOf(oldReferences, removed, before);
}

/** Lists the stacks that import any of the named exports. Exports are regional. */
export function importersOf(
  { stack }: References,
  names: readonly string[],
  allStacks: ReferencesByStack,
): readonly string[] {
  if (names.length === 0) return [];
  return [...allStacks.values()]
    .filter((other) => other.stack.region === stack.region && other.stack.name !== stack.name)
    .filter(({ imports }) => names.some((exportName) => imports.has(exportName)))
    .map((other) => other.stack.name);
}

/** Lists the stacks that must first deploy a new export or output that this stack uses. */
function pendingProducers(name: string, before: ReferencesByStack, after: ReferencesByStack): readonly string[] {
  const consumer = after.get(name);
  if (consumer === undefined) return [];
  return [...after.values()]
    .filter(({ stack }) => stack.name !== name)
    .filter(({ stack, exports }) => {
      const oldReferences = before.get(stack.name);
      const importsNewExport = (exportName: string) =>
        consumer.imports.has(exportName) && oldReferences?.exports.has(exportName) !== true;
      const readsNewOutput = (outputName: string) =>
        consumer.reads.has(`${stack.name}/${outputName}`) &&
        oldReferences?.stack.template.Outputs?.[outputName] === undefined;
      const isSameRegion = stack.region === consumer.stack.region;
      return (
        (isSameRegion && [...exports.keys()].some(importsNewExport)) ||
        Object.keys(stack.template.Outputs ?? {}).some(readsNewOutput)
      );
    })
    .map(({ stack }) => stack.name);
}
