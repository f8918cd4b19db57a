/**
 * Creates the context through which the resource handlers of `npm run trial` call moto (the AWS API mock) for a given
 * stack and region.
 */

import { createHash } from 'node:crypto';
import { type AssembledStack, asObject } from '../../cli/topology/assembly.ts';
import type { Moto } from '../moto/moto.ts';
import type { ReadCall, ResourceContext } from './handlers/resource-handler.ts';
import type { ResourceRegistry } from './resource-registry.ts';

/** The length of the suffix that CloudFormation appends to generated names. */
const SUFFIX_CHARACTERS = 12;

/** @param earlierCreations varies the generated name, so that it does not collide with a retained resource. */
export function createResourceContext(
  { stack, id }: { readonly stack: AssembledStack; readonly id: string },
  { moto, registry }: { readonly moto: Moto; readonly registry: ResourceRegistry },
  earlierCreations = 0,
): ResourceContext {
  const { name, account, region, tags } = stack;
  const call = async (operation: string, parameters: object, options: object) =>
    asObject((await moto.call({ region, parameters, ...parseOperation(operation), ...options })) as never);
  return {
    stackName: name,
    id,
    account,
    region,
    tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })),
    registry,
    call: (operation, parameters, options = {}) => call(operation, parameters, options),
    check: (operation, parameters) => call(operation, parameters, { checkOnly: true }),
    generatedName: (maxLength) => {
      const suffix = createHash('sha256')
        .update(`${name}/${id}${earlierCreations || ''}`)
        .digest('hex')
        .slice(0, SUFFIX_CHARACTERS)
        .toUpperCase();
      // CloudFormation shortens a long name by truncating both the stack name and the logical ID.
      const availableLength = maxLength - SUFFIX_CHARACTERS - 2;
      const stackPrefix = name
        .slice(0, Math.max(Math.floor(availableLength / 2), availableLength - id.length))
        .replace(/-$/, '');
      return `${stackPrefix}-${id.slice(0, availableLength - stackPrefix.length)}-${suffix}`;
    },
  };
}

/**
 * Returns a function for read-only API calls that caches every response. Discard it after a write, because the cache is
 * never invalidated.
 */
export function cachedReader(moto: Moto, region: string): ReadCall {
  const cache = new Map<string, ReturnType<ReadCall>>();
  return (operation, parameters = {}) => {
    const key = JSON.stringify([operation, parameters]);
    return cache.getOrInsertComputed(key, () =>
      moto.call({ region, parameters, ...parseOperation(operation) }).then((result) => asObject(result as never)),
    );
  };
}

function parseOperation(operation: string): { readonly service: string; readonly operation: string } {
  const [service = '', name = ''] = operation.split(':');
  return { service, operation: name };
}
