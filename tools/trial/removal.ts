/** Deletes a stack's resources from moto (the AWS API mock) in reverse creation order, as CloudFormation does. */

import type { ApiRule } from '../../cli/topology/api-rules.ts';
import { type AssembledStack, keyOf } from '../../cli/topology/assembly.ts';
import { type Moto, MotoRefused } from '../moto/moto.ts';
import { dependenciesOf, resourcesInOrder } from './order.ts';
import type { Outputs } from './outputs.ts';
import { REMOVALS } from './removal-calls.ts';
import { createResourceContext } from './resource-context.ts';
import type { CreatedResource, WritableRegistry } from './resource-registry.ts';

export interface ResourceEvent {
  /** The resource's logical ID, or the stack name for an event about the stack itself. */
  readonly logicalId: string;
  readonly physicalId: string;
  /** For example AWS::EC2::Volume. */
  readonly type: string;
  /** For example DELETE_FAILED. */
  readonly status: string;
  readonly reason?: string | undefined;
}

export interface OperationOptions {
  /** A rollback also deletes the `RetainExceptOnCreate` resources that the failed operation created. */
  readonly isRollback?: boolean;
  /** Whether a resource adopts the one that an earlier stack retained, if their properties match. */
  readonly importsExisting?: boolean | undefined;
  readonly onEvent?: (event: ResourceEvent) => void;
  /** Awaited once all resources are deployed, before obsolete ones are deleted. A rejection fails the last resource. */
  readonly stabilize?: () => Promise<void>;
}

/** The state of the emulated AWS account, with the options of the current stack operation. */
export interface Account extends OperationOptions {
  readonly moto: Moto;
  readonly registry: WritableRegistry;
  readonly outputs: Outputs;
  /** Stack IDs by stack name. */
  readonly stackIds: Map<string, string>;
  /** The resources that outlived their stack, by stack name and logical ID. */
  readonly retained: Map<string, CreatedResource>;
  /** How often each resource has been created, by stack name and logical ID. */
  readonly creationCounts: Map<string, number>;
  /** Resource names that existed before the operation, by region and type. */
  readonly preexistingIdCache: Map<string, Promise<readonly string[]>>;
  readonly rules: readonly ApiRule[];
  readonly onChange: (resource: CreatedResource) => Promise<void>;
}

/**
 * A resource that cannot be deleted keeps the resources that it depends on. All others are deleted.
 * @throws Error if another stack imports one of the stack's exports, or a resource is protected or in use.
 */
export async function removeStack(stack: AssembledStack, account: Account): Promise<void> {
  const [exportInUse] = account.outputs.inUse(stack);
  if (exportInUse !== undefined)
    throw new Error(`Export ${exportInUse.name} cannot be deleted as it is in use by ${exportInUse.by.join(', ')}`);
  const failures: string[] = [];
  const blocked = new Set<string>();
  for (const id of resourcesInOrder(stack.template).toReversed()) {
    const resource = account.registry.byLogicalId(stack.name, id);
    if (resource === undefined) continue;
    if (!blocked.has(id)) await removeResource(resource, account).catch((error) => failures.push(`${id} (${error})`));
    if (account.registry.byLogicalId(stack.name, id) !== undefined)
      for (const dependency of dependenciesOf(stack.template, id)) blocked.add(dependency);
  }
  if (failures.length > 0) throw new Error(`The following resource(s) failed to delete: [${failures.join(', ')}].`);
  account.outputs.remove(stack);
}

/** After an update, deletes the resources that the new template no longer declares. */
export async function removeObsoleteResources({ name, template }: AssembledStack, account: Account): Promise<void> {
  const obsolete = account.registry.resources.filter(
    ({ stack, id }) => stack.name === name && !(id in template.Resources),
  );
  for (const resource of [...obsolete].reverse()) await removeResource(resource, account);
}

export async function removeResource(
  created: CreatedResource,
  account: Account,
  policy = created.resource.DeletionPolicy,
): Promise<void> {
  const isRetained = policy === 'Retain' || (policy === 'RetainExceptOnCreate' && !account.isRollback);
  try {
    if (!isRetained) await REMOVALS[created.resource.Type]?.(createResourceContext(created, account), created);
  } catch (error) {
    const isAlreadyDeleted = error instanceof MotoRefused && /NotFound|NoSuch/.test(error.name);
    if (!isAlreadyDeleted) {
      emitEvent(account, created, 'DELETE_FAILED', String(error));
      throw error;
    }
  }
  account.registry.remove(created);
  if (isRetained) account.retained.set(keyOf(created), created);
  emitEvent(account, created, isRetained ? 'DELETE_SKIPPED' : 'DELETE_COMPLETE');
}

export function emitEvent({ onEvent }: Account, created: CreatedResource, status: string, reason?: string): void {
  onEvent?.({ logicalId: created.id, physicalId: created.physicalId, type: created.resource.Type, status, reason });
}
