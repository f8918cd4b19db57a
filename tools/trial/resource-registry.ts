/**
 * Indexes the CloudFormation resources that were created in moto (the AWS API mock), by logical ID and by physical ID.
 */

import type { Properties, StackResource } from '../../cli/topology/assembly.ts';

/**
 * How thoroughly a resource was tested.
 * `made`: created in moto, and can be read back.
 * `modelled`: unsupported by moto, but the effects that other resources need are emulated.
 * `checked`: unsupported by moto and not needed by other resources. Only its parameters and references are validated.
 */
export type Coverage = 'made' | 'modelled' | 'checked';

export interface Difference {
  /** The property path, for example `Tags.0.Value`. */
  readonly path: string;
  readonly declared: unknown;
  /** Undefined if the property or resource does not exist. */
  readonly actual: unknown;
}

export interface CreatedResource extends StackResource {
  readonly coverage: Coverage;
  /** The `Ref` value: an ID, name, address or ARN, depending on the type. */
  readonly physicalId: string;
  /** The `Fn::GetAtt` values. */
  readonly attributes: Properties;
  /** The declared properties, with all references resolved. */
  readonly declared: Properties;
}

export interface ResourceRegistry {
  readonly resources: readonly CreatedResource[];
  byLogicalId(stackName: string, id: string): CreatedResource | undefined;
  /** Also accepts an ARN. */
  byPhysicalId(physicalId: string, region: string): CreatedResource | undefined;
  ofType(type: string): readonly CreatedResource[];
}

export interface WritableRegistry extends ResourceRegistry {
  add(resource: CreatedResource): void;
  remove(resource: CreatedResource): void;
}

export function createResourceRegistry(): WritableRegistry {
  const byLogicalId = new Map<string, CreatedResource>();
  const byPhysicalId = new Map<string, CreatedResource>();
  const removePhysicalKeys = (entry: CreatedResource) => {
    for (const key of physicalKeys(entry)) if (byPhysicalId.get(key) === entry) byPhysicalId.delete(key);
  };
  return {
    get resources() {
      return [...byLogicalId.values()];
    },
    byLogicalId: (stackName, id) => byLogicalId.get(`${stackName}/${id}`),
    byPhysicalId: (physicalId, region) => byPhysicalId.get(`${region} ${physicalId}`),
    ofType: (type) => [...byLogicalId.values()].filter(({ resource }) => resource.Type === type),
    add: (entry) => {
      const previous = byLogicalId.get(`${entry.stack.name}/${entry.id}`);
      if (previous !== undefined) removePhysicalKeys(previous);
      byLogicalId.set(`${entry.stack.name}/${entry.id}`, entry);
      // Resources of different types can share a name. The first one keeps the key, and each can still be found by ARN.
      for (const key of physicalKeys(entry)) if (!byPhysicalId.has(key)) byPhysicalId.set(key, entry);
    },
    remove: (entry) => {
      byLogicalId.delete(`${entry.stack.name}/${entry.id}`);
      removePhysicalKeys(entry);
    },
  };
}

function physicalKeys({ physicalId, attributes, stack }: CreatedResource): readonly string[] {
  return [physicalId, ...arnsOf(attributes)].map((id) => `${stack.region} ${id}`);
}

function arnsOf(attributes: Properties): readonly string[] {
  return Object.entries(attributes).flatMap(([name, value]) =>
    /arn$/i.test(name) && typeof value === 'string' ? [value] : [],
  );
}
