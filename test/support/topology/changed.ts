/** Helpers that mutate templates, so that tests can show that their checks detect violations. */

import type { AssembledStack, Template, TemplateValue } from '../../../cli/topology/assembly.ts';
import { readTopology, type Topology } from '../../../cli/topology/model.ts';
import { extractScript } from '../../../cli/topology/user-data.ts';

/** A mutable resource. */
interface DraftResource {
  Type: string;
  Properties: Record<string, unknown>;
  DeletionPolicy?: string;
  UpdatePolicy?: unknown;
}

/** A mutable template. */
export interface Draft {
  Resources: Record<string, DraftResource>;
}

/** Returns the topology after mutating one stack's template. @throws RangeError if there is no such stack. */
export function withChangedStack(
  stacks: readonly AssembledStack[],
  name: string,
  change: (template: Draft) => void,
): Topology {
  return readTopology(changedStacks(stacks, name, change));
}

/** Like `withChangedStack`, but returns the stacks instead of a topology. */
export function changedStacks(
  stacks: readonly AssembledStack[],
  name: string,
  change: (template: Draft) => void,
): readonly AssembledStack[] {
  if (!stacks.some((stack) => stack.name === name)) throw new RangeError(`there is no stack ${name}`);
  return stacks.map((stack) => {
    if (stack.name !== name) return stack;
    const template = structuredClone(stack.template) as unknown as Draft;
    change(template);
    return { ...stack, template: template as unknown as Template };
  });
}

/**
 * Finds the id of the resource of that type whose JSON contains the text. @throws RangeError unless exactly one
 * matches.
 */
export function idOf(template: Draft, type: string, text: string): string {
  const found = Object.entries(template.Resources).filter(
    ([id, resource]) => resource.Type === type && `${id} ${JSON.stringify(resource)}`.includes(text),
  );
  const [first] = found;
  if (first === undefined || found.length > 1)
    throw new RangeError(`${found.length} resources ${type} contain ${text}`);
  return first[0];
}

/** Like `idOf`, but returns the mutable resource. */
export function resourceIn(template: Draft, type: string, text: string): DraftResource {
  const resource = template.Resources[idOf(template, type, text)];
  if (resource === undefined) throw new RangeError(`no ${type} contains ${text}`);
  return resource;
}

/**
 * Edits the user data of the launch template whose JSON contains the text. @throws RangeError if the script lacks
 * `from`.
 */
export function editUserData(template: Draft, text: string, { from, to }: { from: string; to: string }): void {
  const { LaunchTemplateData: data } = resourceIn(template, 'AWS::EC2::LaunchTemplate', text).Properties;
  const launch = data as { UserData: TemplateValue };
  const script = extractScript(launch.UserData);
  if (script?.includes(from) !== true) throw new RangeError(`the user data of ${text} does not contain ${from}`);
  launch.UserData = { 'Fn::Base64': script.replace(from, to) };
}
