/**
 * The interface through which `npm run trial` creates and reads back one CloudFormation resource type in moto (the AWS
 * API mock), and helpers for implementing it.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/assembly.ts';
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
  call(operation: string, parameters: object, place?: { readonly region?: string }): Promise<Properties>;
  /** Validates parameters against the service model, for operations that moto lacks. */
  check(operation: string, parameters: object): Promise<Properties>;
  /** Generates a physical name as CloudFormation does for an unnamed resource. */
  generatedName(charactersMax: number): string;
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
  make(context: ResourceContext, declared: Properties): Promise<CreateResult>;
  /**
   * Returns the actual properties under their template names, or undefined if the resource does not exist. Omitted for
   * types that moto lacks.
   */
  readonly read?: (query: ReadCall, made: CreateResult, declared: Properties) => Promise<Properties | undefined>;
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
export async function create(
  context: ResourceContext,
  operation: string,
  parameters: object,
  { answer, id }: { readonly answer?: string; readonly id: string },
): Promise<CreateResult> {
  const response = await context.call(operation, parameters);
  const attributes = asObject(answer === undefined ? response : at(response, answer));
  const physicalId = attributes[id];
  if (typeof physicalId !== 'string') throw new RangeError(`the ${operation} response has no ${id}`);
  return { physicalId, attributes };
}

/** Returns a `read` function that lists all resources of a type and picks one by its ID field. */
export function readFromList(operation: string, list: string, key: string): NonNullable<ResourceHandler['read']> {
  return async (query, { physicalId }) => findInList(await query(operation), list, { [key]: physicalId });
}

/** Returns the item of a response list whose fields match `wanted`. */
export function findInList(answer: Properties, list: string, wanted: Properties): Properties | undefined {
  return asArray(at(answer, list))
    .map(asObject)
    .find((one) => Object.entries(wanted).every(([key, value]) => String(one[key]) === String(value)));
}

/** Returns the value at a dotted path, such as `Vpc` or `LoadBalancers.0`. */
export function at(value: TemplateValue | undefined, path: string): TemplateValue | undefined {
  return path.split('.').reduce<TemplateValue | undefined>((inner, key) => {
    if (Array.isArray(inner)) return inner[Number(key)];
    return asObject(inner)[key];
  }, value);
}

/** Merges the stack's tags with a resource's tags, which take precedence. */
export function tagsOf(context: ResourceContext, own: TemplateValue | undefined): readonly Tag[] {
  const given = asArray(own).map((one) => asObject(one) as unknown as Tag);
  return [...given, ...context.tags.filter(({ Key: key }) => !given.some((one) => one.Key === key))];
}

/** Merges the stack's tags with a resource's tags, for services that represent tags as a map. */
export function tagMap(context: ResourceContext, own: TemplateValue | undefined): Properties {
  return { ...Object.fromEntries(context.tags.map(({ Key: key, Value: value }) => [key, value])), ...asObject(own) };
}

/** Serializes a JSON document unless it is already a string. */
export function documentText(value: TemplateValue | undefined): string | undefined {
  return value === undefined || typeof value === 'string' ? value : JSON.stringify(value);
}
