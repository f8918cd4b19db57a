/**
 * Builds the scope in which CloudFormation intrinsic functions look up a stack's resources, parameters, exports and
 * conditions during a trial deployment (`npm run trial`).
 */

import { randomUUID } from 'node:crypto';
import type { AssembledStack, Properties, TemplateValue } from '../../cli/assembly.ts';
import type { Moto } from '../moto/moto.ts';
import type { Scope } from './evaluate.ts';
import type { ReadCall } from './handlers/resource-handler.ts';
import { NotMade, type Outputs } from './outputs.ts';
import { cachedReader } from './resource-context.ts';
import type { ResourceRegistry } from './resource-registry.ts';

interface ScopeDeps {
  readonly moto: Moto;
  readonly registry: ResourceRegistry;
  readonly outputs: Outputs;
  /** Stack IDs by stack name. An ID is stable until the stack is deleted. */
  readonly stackIds: Map<string, string>;
}

export async function scopeOf(stack: AssembledStack, { moto, registry, outputs, stackIds }: ScopeDeps): Promise<Scope> {
  const { template, account, region, name } = stack;
  const stackId = stackIds.get(name) ?? `arn:aws:cloudformation:${region}:${account}:stack/${name}/${randomUUID()}`;
  stackIds.set(name, stackId);
  const parameters = await parametersOf(stack, cachedReader(moto, region));
  const pseudo: Readonly<Record<string, TemplateValue>> = {
    'AWS::AccountId': account,
    'AWS::Region': region,
    'AWS::Partition': 'aws',
    'AWS::URLSuffix': 'amazonaws.com',
    'AWS::StackName': name,
    'AWS::StackId': stackId,
  };
  const resourceOf = (id: string) => {
    const one = registry.byLogicalId(name, id);
    if (one !== undefined) return one;
    const { Condition: condition } = template.Resources[id] ?? {};
    if (condition !== undefined)
      throw new RangeError(`refers to ${id}, which exists only on the condition ${condition}`);
    if (id in template.Resources) throw new NotMade(`${name}/${id} was not created`);
    throw new RangeError(`refers to ${id}, which the template does not have`);
  };
  return {
    ref: (id) => pseudo[id] ?? parameters[id] ?? resourceOf(id).physicalId,
    attribute: (id, attribute) => {
      const value = resourceOf(id).attributes[attribute];
      if (value === undefined || value === null)
        throw new RangeError(`refers to ${id}.${attribute}, which it does not have`);
      return value;
    },
    exported: (wanted) => outputs.exported(stack, wanted),
    output: (place) => outputs.output(stack, place),
    condition: (wanted) => {
      const condition = template.Conditions?.[wanted];
      if (condition === undefined)
        throw new RangeError(`refers to the condition ${wanted}, which the template does not have`);
      return condition;
    },
  };
}

/**
 * Resolves each parameter to its default, since no overrides are passed. SSM-typed parameters are read from Parameter
 * Store.
 */
async function parametersOf({ template }: AssembledStack, query: ReadCall): Promise<Properties> {
  const values: Record<string, TemplateValue> = {};
  for (const [name, { Type: type, Default: value }] of Object.entries(template.Parameters ?? {})) {
    if (value === undefined) throw new RangeError(`parameter ${name}: has no default`);
    const stored = type.startsWith('AWS::SSM::Parameter::Value');
    const response = stored ? await query('ssm:GetParameters', { Names: [value] }) : {};
    const [found] = (response['Parameters'] ?? []) as readonly Properties[];
    if (stored && found === undefined) throw new RangeError(`parameter ${name}: ${value} is not in Systems Manager`);
    values[name] = found?.['Value'] ?? value;
  }
  return values;
}
