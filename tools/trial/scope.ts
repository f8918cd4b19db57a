/**
 * Builds the scope in which CloudFormation intrinsic functions look up a stack's resources, parameters, exports and
 * conditions during a trial deployment (`npm run trial`).
 */

import { randomUUID } from 'node:crypto';
import type { AssembledStack, Properties, TemplateValue } from '../../cli/topology/assembly.ts';
import type { Moto } from '../moto/moto.ts';
import type { Scope } from './evaluate.ts';
import type { ReadCall } from './handlers/resource-handler.ts';
import { type Outputs, ResourceNotCreated } from './outputs.ts';
import { cachedReader } from './resource-context.ts';
import type { ResourceRegistry } from './resource-registry.ts';

interface ScopeDeps {
  readonly moto: Moto;
  readonly registry: ResourceRegistry;
  readonly outputs: Outputs;
  /** Stack IDs by stack name. An ID is stable until the stack is deleted. */
  readonly stackIds: Map<string, string>;
}

export async function createScope(
  stack: AssembledStack,
  { moto, registry, outputs, stackIds }: ScopeDeps,
): Promise<Scope> {
  const { template, account, region, name } = stack;
  const stackId = stackIds.getOrInsertComputed(
    name,
    () => `arn:aws:cloudformation:${region}:${account}:stack/${name}/${randomUUID()}`,
  );
  const parameters = await resolveParameters(stack, cachedReader(moto, region));
  const pseudoParameters: Readonly<Record<string, TemplateValue>> = {
    'AWS::AccountId': account,
    'AWS::Region': region,
    'AWS::Partition': 'aws',
    'AWS::URLSuffix': 'amazonaws.com',
    'AWS::StackName': name,
    'AWS::StackId': stackId,
  };
  const requireResource = (id: string) => {
    const resource = registry.byLogicalId(name, id);
    if (resource !== undefined) return resource;
    const { Condition: condition } = template.Resources[id] ?? {};
    if (condition !== undefined)
      throw new RangeError(`refers to ${id}, which exists only on the condition ${condition}`);
    if (id in template.Resources) throw new ResourceNotCreated(`${name}/${id} was not created`);
    throw new RangeError(`refers to ${id}, which the template does not have`);
  };
  return {
    ref: (id) => pseudoParameters[id] ?? parameters[id] ?? requireResource(id).physicalId,
    attribute: (id, attribute) => {
      const value = requireResource(id).attributes[attribute];
      if (value === undefined || value === null)
        throw new RangeError(`refers to ${id}.${attribute}, which it does not have`);
      return value;
    },
    exported: (exportName) => outputs.exported(stack, exportName),
    output: (reference) => outputs.output(stack, reference),
    condition: (conditionName) => {
      const condition = template.Conditions?.[conditionName];
      if (condition === undefined)
        throw new RangeError(`refers to the condition ${conditionName}, which the template does not have`);
      return condition;
    },
  };
}

/**
 * Resolves each parameter to its default, since no overrides are passed. SSM-typed parameters are read from Parameter
 * Store.
 */
async function resolveParameters({ template }: AssembledStack, query: ReadCall): Promise<Properties> {
  const values: Record<string, TemplateValue> = {};
  for (const [name, { Type: type, Default: value }] of Object.entries(template.Parameters ?? {})) {
    if (value === undefined) throw new RangeError(`parameter ${name}: has no default`);
    const isSsmParameter = type.startsWith('AWS::SSM::Parameter::Value');
    const response = isSsmParameter ? await query('ssm:GetParameters', { Names: [value] }) : {};
    const [ssmParameter] = (response['Parameters'] ?? []) as readonly Properties[];
    if (isSsmParameter && ssmParameter === undefined)
      throw new RangeError(`parameter ${name}: ${value} is not in Systems Manager`);
    values[name] = ssmParameter?.['Value'] ?? (type === 'CommaDelimitedList' ? value.split(',') : value);
  }
  return values;
}
