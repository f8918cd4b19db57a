/**
 * Builds the "Also changed" section of `picl-idp review`: the changes to stacks, template sections and resources that
 * no other section reports.
 */

import { ROLE_METADATA } from '../../lib/model/names.ts';
import { pairResources } from '../guard/before-after.ts';
import type { Comparison } from '../guard/compare.ts';
import {
  formatLocations,
  formatNames,
  formatTypeCounts,
  mergeSimilar,
  nameOfResource,
  typeText,
} from '../plan/labels.ts';
import {
  type AssembledStack,
  asObject,
  keyOf,
  type Properties,
  type Resource,
  resourcesByKey,
  resourcesOf,
  type TemplateValue,
} from '../topology/assembly.ts';
import { type Difference, differences } from './differences.ts';
import type { ReviewedEnvironment } from './environments.ts';
import { createUnreportedPropertiesFilter } from './explained.ts';

export interface OtherChange {
  /** For example `EC2 Volume ring-1 … ring-3`. */
  readonly what: string;
  /** For example `Size 200 -> 400`. */
  readonly change: string;
  readonly where: string;
}

interface LocatedDifference extends Difference {
  /** For example `EC2 Volume`, or `stack`. */
  readonly type: string;
  readonly name: string;
  readonly stack: AssembledStack;
}

/** Lines about the same property or tag are merged if there are more than this many. */
const MERGE_THRESHOLD = 3;
/** Sections of a template whose entries are listed by name. */
const NAMED_SECTIONS = ['Outputs', 'Parameters', 'Conditions', 'Rules', 'Mappings'];

export function otherChanges(
  comparison: Comparison,
  environments: readonly ReviewedEnvironment[],
): readonly OtherChange[] {
  const allStacks = [...comparison.before, ...comparison.after];
  const changes = changedProperties(comparison, environments);
  const byTag = Map.groupBy(
    changes.filter(({ path }) => path.startsWith('Tags.')),
    ({ path, values }) => `${path} ${values}`,
  );
  // A tag change that affects many resource types is reported in a single line.
  const widespreadTagChanges = [...byTag].filter(
    ([, group]) => new Set(group.map(({ type }) => type)).size > MERGE_THRESHOLD,
  );
  const merged = new Set(widespreadTagChanges.flatMap(([, group]) => group));
  return [
    ...toReportLines(changedStacks(comparison), allStacks),
    ...widespreadTagChanges.map(([change, group]) => ({
      what: `${group.length} resources`,
      change,
      where: formatLocations(group, allStacks),
    })),
    ...newResources(comparison),
    ...toReportLines(
      changes.filter((difference) => !merged.has(difference)),
      allStacks,
    ),
  ];
}

function toReportLines(
  changes: readonly LocatedDifference[],
  allStacks: readonly AssembledStack[],
): readonly OtherChange[] {
  return [...Map.groupBy(changes, ({ type, path }) => `${type} ${path}`).values()].flatMap((samePath) => {
    const [first] = samePath;
    if (first === undefined) return [];
    const similar = mergeSimilar(samePath.map((difference) => ({ ...difference, text: difference.values })));
    return (similar.length > MERGE_THRESHOLD ? [{ text: 'changes', group: samePath }] : similar).map(
      ({ text, group }) => ({
        what: `${first.type} ${formatNames(group.map(({ name }) => name))}`,
        change: `${first.path} ${text}`.trim(),
        where: formatLocations(group, allStacks),
      }),
    );
  });
}

function newResources({ before, after }: Comparison): readonly OtherChange[] {
  const oldResources = resourcesByKey(before);
  const addedResources = resourcesOf(after).filter((entry) => !oldResources.has(keyOf(entry)));
  const byRegion = Map.groupBy(addedResources, ({ stack }) => `${stack.environment} ${stack.region}`);
  const counted = [...byRegion.values()].map((group) => ({
    text: formatTypeCounts(group.map(({ resource }) => resource.Type)),
    group,
  }));
  return [...Map.groupBy(counted, ({ text }) => text)].map(([what, similar]) => ({
    what,
    change: 'new',
    where: formatLocations(
      similar.flatMap(({ group }) => group),
      [...before, ...after],
    ),
  }));
}

/** Compares stack settings and all template sections except `Resources`. */
function changedStacks({ before, after }: Comparison): readonly LocatedDifference[] {
  return after.flatMap((stack) => {
    const oldStack = before.find(({ name }) => name === stack.name);
    if (oldStack === undefined) return [];
    const oldFields = stackFields(oldStack);
    const newFields = stackFields(stack);
    const name = `\`${stack.layer ?? stack.name}\``;
    return Object.keys({ ...oldFields, ...newFields }).flatMap((section): readonly LocatedDifference[] => {
      if (!NAMED_SECTIONS.includes(section))
        return differences(oldFields[section], newFields[section], section).map((difference) => ({
          ...difference,
          type: 'stack',
          name,
          stack,
        }));
      const from = asObject(oldFields[section]);
      const to = asObject(newFields[section]);
      return Object.keys({ ...from, ...to }).flatMap((entry) =>
        differences(from[entry], to[entry]).map((difference) => ({ ...difference, type: section, name: entry, stack })),
      );
    });
  });
}

function stackFields({ tags, terminationProtection, executionRoleArn, template }: AssembledStack): Properties {
  const { Resources: _, ...sections } = template;
  return {
    Tags: tags,
    TerminationProtection: terminationProtection,
    ExecutionRole: executionRoleArn ?? 'none',
    ...(sections as Properties),
  };
}

function changedProperties(
  comparison: Comparison,
  environments: readonly ReviewedEnvironment[],
): readonly LocatedDifference[] {
  const unreportedProperties = createUnreportedPropertiesFilter(environments);
  return pairResources(comparison).flatMap((pair) => {
    const { id, former, resource, stack } = pair;
    const [oldProperties, newProperties] = unreportedProperties(pair);
    return [
      ...differences(oldProperties, newProperties),
      ...differences(attributesOf(former), attributesOf(resource)),
    ].map((difference) => ({
      ...difference,
      type: typeText(resource.Type),
      name: nameOfResource(id, resource, stack).replaceAll(stack.region, 'REGION'),
      stack,
    }));
  });
}

/** Returns the resource attributes, such as `DeletionPolicy` and `DependsOn`, without metadata that other lines report. */
function attributesOf({ Properties: _, Metadata: metadata = {}, ...attributes }: Resource): TemplateValue {
  const reportedKeys: readonly string[] = Object.values(ROLE_METADATA);
  const unreported = Object.entries(metadata).filter(([key]) => !reportedKeys.includes(key));
  return { ...attributes, ...(unreported.length > 0 && { Metadata: Object.fromEntries(unreported) }) } as Properties;
}
