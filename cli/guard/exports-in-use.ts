/**
 * `picl-idp guard` rule for exports that are removed or changed while a deployed stack imports them. CloudFormation
 * rejects both changes.
 */

import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, keyOf, referredId, type TemplateValue } from '../topology/assembly.ts';
import { type BeforeAfter, environmentOf, filterByEnvironment } from './before-after.ts';
import type { Loss } from './changes.ts';
import { deletionCommands, deployOrder, importersOf, importersOfRemovedExports, waveCommands } from './deploy-order.ts';
import { isMonitoringOnly } from './monitoring-stacks.ts';
import type { Refusal } from './refusal.ts';
import { readReferences } from './stack-references.ts';

/**
 * Returns a refusal (a finding with a workaround) for each stack that removes or changes an imported export.
 * @param losses identifies the replaced resources. A replacement changes the resource's exported id, even though the
 * output in the template stays the same.
 */
export function findExportRefusals(stackSets: BeforeAfter, losses: readonly Loss[]): readonly Refusal[] {
  const replaced = new Set(losses.filter(({ fate }) => fate === 'is replaced').map(({ resource }) => resource));
  const before = readReferences(stackSets.before);
  const after = readReferences(stackSets.after);
  return [...before.values()].flatMap((oldReferences): readonly Refusal[] => {
    const { name } = oldReferences.stack;
    const newExports = after.get(name)?.exports;
    // A stack that is removed from the app stays deployed, with its exports.
    if (newExports === undefined) return [];
    const keptExports = [...oldReferences.exports.keys()].filter((exportName) => newExports.has(exportName));
    const isReplaced = (exportName: string) =>
      replaced.has(keyOf({ stack: oldReferences.stack, id: referredId(oldReferences.exports.get(exportName)) ?? '' }));
    const isChanged = (exportName: string) =>
      !isReplaced(exportName) && isDifferentValue(oldReferences.exports.get(exportName), newExports.get(exportName));
    const stacksOf = (names: readonly string[]) => names.flatMap((stackName) => before.get(stackName)?.stack ?? []);
    const importers = stacksOf(importersOfRemovedExports(name, before, after));
    const importersOfReplaced = stacksOf(importersOf(oldReferences, keptExports.filter(isReplaced), before));
    const importersOfChanged = stacksOf(importersOf(oldReferences, keptExports.filter(isChanged), before));
    return [
      ...(importers.length === 0
        ? []
        : [removedExportRefusal(name, importers, prerequisiteCommands(oldReferences.stack, stackSets))]),
      ...(importersOfReplaced.length === 0 ? [] : [changedExportRefusal(name, importersOfReplaced, RESOURCE_REPLACED)]),
      ...(importersOfChanged.length === 0 ? [] : [changedExportRefusal(name, importersOfChanged, VALUE_CHANGED)]),
    ];
  });
}

/**
 * Whether an export's value differs. `Ref` and `Fn::GetAtt` on the same resource may yield the same id, so they count
 * as equal.
 */
function isDifferentValue(from: TemplateValue | undefined, to: TemplateValue | undefined): boolean {
  const id = referredId(from);
  return !isDeepStrictEqual(from, to) && (id === undefined || id !== referredId(to));
}

/** Returns the commands that remove all imports of the stack's dropped exports, or undefined if no order works. */
function prerequisiteCommands(stack: AssembledStack, stackSets: BeforeAfter): readonly string[] | undefined {
  const order = deployOrder(filterByEnvironment(stackSets, environmentOf(stack)));
  const exporterWaveIndex = order?.findIndex(({ stacks }) => stacks.some(({ name }) => name === stack.name));
  return order?.slice(0, exporterWaveIndex).flatMap((wave) => waveCommands(wave, stackSets.after));
}

function removedExportRefusal(
  name: string,
  importers: readonly AssembledStack[],
  commands: readonly string[] | undefined,
): Refusal {
  return {
    resource: name,
    what: `removes an export that ${describeImporters(importers)}`,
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
  /** The steps of the workaround. */
  readonly way: readonly string[];
}

const RESOURCE_REPLACED: ExportChange = {
  verb: 'replaces',
  way: [
    'Keep the old resource and add the new one next to it (a zone with a new `slot`, or a resource with a new id). Deploy.',
    'Remove the old resource and deploy again.',
  ],
};
const VALUE_CHANGED: ExportChange = {
  verb: 'changes the value of',
  way: ['Keep the old value, and export the new one under another name.'],
};

function changedExportRefusal(
  name: string,
  importers: readonly AssembledStack[],
  { verb, way }: ExportChange,
): Refusal {
  return {
    resource: name,
    what: `${verb} an export that ${describeImporters(importers)}`,
    why: 'CloudFormation cannot update an export while a deployed stack imports it.',
    // Monitoring stacks can be deleted without affecting the service, and deleting them releases their imports.
    ...(importers.every(isMonitoringOnly) ? { way: [], commands: importers.flatMap(deletionCommands) } : { way }),
  };
}

/** Names the importers by layer only, since they are always in the exporter's region. */
function describeImporters(importers: readonly AssembledStack[]): string {
  const layers = importers.map(({ layer, name }) => `\`${layer ?? name}\``);
  return importers.length === 1 ? `stack ${layers[0]} imports` : `stacks ${layers.join(', ')} import`;
}
