/**
 * The interface through which `npm run trial` creates and reads back one CloudFormation resource type in moto (the AWS
 * API mock), and helpers for implementing it.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import type { ResourceRegistry } from '../resource-registry.ts';

/** The stack and region of the resource being created, with a client for AWS calls. */
export interface ResourceContext {
  readonly stackName: string;
  readonly id: string;
  readonly account: string;
  readonly region: string;
  /** The stack's tags, which CloudFormation propagates to all taggable resources. */
  readonly tags: readonly Tag[];
  readonly registry: ResourceRegistry;
  /** @param operation service and operation, for example `ec2:CreateVpc`. */
  call(operation: string, parameters: object, options?: { readonly region?: string }): Promise<Properties>;
  /** Validates parameters against the service model, for operations that moto lacks. */
  check(operation: string, parameters: object): Promise<Properties>;
  /** Generates a physical name as CloudFormation does for an unnamed resource. */
  generatedName(maxLength: number): string;
}

export interface Tag {
  readonly Key: string;
  readonly Value: string;
}

export interface CreateResult {
  readonly physicalId: string;
  readonly attributes: Properties;
}

/** A read-only API call in one region. The response may be cached. */
export type ReadCall = (operation: string, parameters?: object) => Promise<Properties>;

export interface ResourceHandler {
  /** Creates the resource from fully resolved properties. */
  create(context: ResourceContext, declared: Properties): Promise<CreateResult>;
  /**
   * Returns the actual properties under their template names, or undefined if the resource does not exist. Omitted for
   * types that moto lacks.
   */
  readonly read?: (query: ReadCall, created: CreateResult, declared: Properties) => Promise<Properties | undefined>;
  /** Set if moto lacks the type and the handler emulates the effects that other resources need. */
  readonly modelled?: true;
  /** Property names, at any depth, that are compared only if moto returns them. */
  readonly writeOnly?: readonly string[];
  /**
   * Lists the physical IDs of existing resources. Needed where the create API overwrites an existing resource, which
   * CloudFormation would reject.
   */
  readonly taken?: (query: ReadCall) => Promise<readonly string[]>;
}

export type ResourceHandlers = Readonly<Record<string, ResourceHandler>>;

/**
 * Calls an operation and extracts a resource from the response. The last argument gives the path to the resource in the
 * response, and the name of its ID field.
 */
export async function callForResource(
  context: ResourceContext,
  operation: string,
  parameters: object,
  { responsePath, id }: { readonly responsePath?: string; readonly id: string },
): Promise<CreateResult> {
  const response = await context.call(operation, parameters);
  const attributes = asObject(responsePath === undefined ? response : valueAtPath(response, responsePath));
  const physicalId = attributes[id];
  if (typeof physicalId !== 'string') throw new RangeError(`the ${operation} response has no ${id}`);
  return { physicalId, attributes };
}

/** Returns a `read` function that lists all resources of a type and picks one by its ID field. */
export function readFromList(operation: string, listPath: string, key: string): NonNullable<ResourceHandler['read']> {
  return async (query, { physicalId }) => findInList(await query(operation), listPath, { [key]: physicalId });
}

/** Returns the item of a response list whose fields match `expectedFields`. */
export function findInList(response: Properties, listPath: string, expectedFields: Properties): Properties | undefined {
  return asArray(valueAtPath(response, listPath))
    .map(asObject)
    .find((item) => Object.entries(expectedFields).every(([key, value]) => String(item[key]) === String(value)));
}

/** Returns the value at a dotted path, such as `Vpc` or `LoadBalancers.0`. */
export function valueAtPath(value: TemplateValue | undefined, path: string): TemplateValue | undefined {
  return path.split('.').reduce<TemplateValue | undefined>((inner, key) => {
    if (Array.isArray(inner)) return inner[Number(key)];
    return asObject(inner)[key];
  }, value);
}

/** Merges the stack's tags with a resource's tags, which take precedence. */
export function withStackTags(context: ResourceContext, declaredTags: TemplateValue | undefined): readonly Tag[] {
  const resourceTags = asArray(declaredTags).map((tag) => asObject(tag) as unknown as Tag);
  return [...resourceTags, ...context.tags.filter(({ Key: key }) => !resourceTags.some((tag) => tag.Key === key))];
}

/** Merges the stack's tags with a resource's tags, for services that represent tags as a map. */
export function tagMap(context: ResourceContext, declaredTags: TemplateValue | undefined): Properties {
  return {
    ...Object.fromEntries(context.tags.map(({ Key: key, Value: value }) => [key, value])),
    ...asObject(declaredTags),
  };
}

/** Serializes a JSON document unless it is already a string. */
export function toJsonString(value: TemplateValue | undefined): string | undefined {
  return value === undefined || typeof value === 'string' ? value : JSON.stringify(value);
}
