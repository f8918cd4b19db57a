/** Sorts stacks, and the resources within a stack, into dependency order. */

import {
  type AssembledStack,
  objectsIn,
  referredId,
  type Template,
  type TemplateValue,
} from '../../cli/topology/assembly.ts';

/** Returns stacks in the order that `cdk deploy` uses. */
export function stacksInOrder(stacks: readonly AssembledStack[]): readonly AssembledStack[] {
  const byName = new Map(stacks.map((stack) => [stack.name, stack]));
  return topologicalSort(
    [...byName.keys()],
    (name) => byName.get(name)?.dependencies.filter((dependency) => byName.has(dependency)) ?? [],
  )
    .map((name) => byName.get(name))
    .filter((stack) => stack !== undefined);
}

/**
 * Returns a template's logical IDs in creation order.
 * @throws RangeError for a circular dependency.
 */
export function resourcesInOrder(template: Template): readonly string[] {
  return topologicalSort(Object.keys(template.Resources), (id) => dependenciesOf(template, id));
}

/** Returns the resources in the same template that a resource references or lists in `DependsOn`. */
export function dependenciesOf({ Resources: resources }: Template, id: string): readonly string[] {
  const { Properties: properties = {}, DependsOn: dependsOn = [] } = resources[id] ?? {};
  const dependencies = new Set([dependsOn, ...referencedIds(properties)].flat());
  return [...dependencies].filter((dependency) => dependency in resources);
}

/** Returns the resources, parameters and pseudo parameters that a value references. */
function referencedIds(value: TemplateValue): readonly string[] {
  return objectsIn(value).flatMap((object) => {
    const [format] = Array.isArray(object['Fn::Sub']) ? object['Fn::Sub'] : [object['Fn::Sub']];
    const substituted = [...String(format ?? '').matchAll(/\$\{([^!}.]+)/g)].map(([, id = '']) => id);
    return [referredId(object) ?? [], substituted].flat();
  });
}

function topologicalSort(
  names: readonly string[],
  getDependencies: (name: string) => readonly string[],
): readonly string[] {
  const ordered = new Set<string>();
  const visit = (name: string, path: readonly string[]): void => {
    if (ordered.has(name)) return;
    if (path.includes(name)) throw new RangeError(`circular dependency: ${[...path, name].join(' -> ')}`);
    for (const dependency of getDependencies(name)) visit(dependency, [...path, name]);
    ordered.add(name);
  };
  for (const name of names) visit(name, []);
  return [...ordered];
}
