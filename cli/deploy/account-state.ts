/** Reads what a deploy and a rollback both start from: the stacks, the deploy record and the schema. */

import { explain } from '../../app/platform/text/explain.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { storeInUse } from '../topology/stores.ts';
import type { Context } from './context.ts';
import { type DeployedStack, isInProgress, isUnusable } from './deployed-stacks.ts';
import { type FoundStacks, findStacks, requireTags, searchOtherRegions } from './environment-stacks.ts';
import { type DeployRecord, isReplacingRelease, openRecord, type RecordStore } from './record.ts';
import type { SchemaState } from './schema.ts';
import { INSTANCE_LAYERS, updateFailureMessage, waitUntilSettled } from './stack-operations.ts';

/** Route 53 publishes its metrics only here, so every environment with clusters has alarms in this region. */
const ROUTE_53_REGION = 'us-east-1';

export interface AccountState extends Pick<FoundStacks, 'untagged'> {
  /** Primary region first. */
  readonly deployed: readonly DeployedStack[];
  /** Stacks whose first creation failed. */
  readonly failed: readonly DeployedStack[];
  readonly record: RecordStore;
  /** What could not be read. */
  readonly warnings: readonly string[];
}

/** @param waitForStacks whether to wait for stack operations in progress, which continue after a deploy is killed. */
export async function readAccountState(
  context: Context,
  { waitForStacks }: { readonly waitForStacks: boolean },
): Promise<AccountState> {
  const { name, regions, kind } = context.environment;
  const regionNames = [...regions.map((region) => region.name), ...(kind === 'cluster' ? [ROUTE_53_REGION] : [])];
  let found = await findStacks(name, regionNames);
  requireTags(found, []);
  const warnings = await searchOtherRegions(name, regionNames, found);
  const busy = waitForStacks ? found.stacks.filter(({ status }) => isInProgress(status)) : [];
  for (const stack of busy) await waitUntilSettled(context, stack);
  if (busy.length > 0) found = await findStacks(name, regionNames);
  const { stacks, untagged } = found;
  const record = await openRecord(context, stacks);
  const { rollout } = record.value;
  const reverted = stacks.find(
    ({ id, layer, status }) =>
      INSTANCE_LAYERS.includes(layer) && status.startsWith('UPDATE_ROLLBACK') && busy.some((stack) => stack.id === id),
  );
  // The killed deploy would have rolled back at this point.
  if (reverted !== undefined && isReplacingRelease(rollout) && rollout.rollbackCause === undefined)
    await record.update({ rollout: { ...rollout, rollbackCause: updateFailureMessage(reverted) } });
  return {
    deployed: stacks.filter(({ status }) => !isUnusable(status)),
    failed: stacks.filter(({ status }) => isUnusable(status)),
    untagged,
    record,
    warnings,
  };
}

/** The last known schema of the store that the stacks use. If none is known, no migration counts as applied. */
export function recordedSchema(stacks: readonly AssembledStack[], { schema }: DeployRecord): SchemaState {
  const store = storeInUse(stacks) ?? 'sqlite';
  return schema?.store === store ? schema : { store, applied: 0, required: 0 };
}

export interface ObservedSchema {
  readonly schema: SchemaState;
  /** If false, `schema` is only the last known state. */
  readonly isReachable: boolean;
}

/** Asks the store. An outage must block neither a fix nor a rollback, so the record is the fallback. */
export async function observeSchema(
  { environment, services, reporter }: Context,
  recorded: SchemaState,
  region?: string,
): Promise<ObservedSchema> {
  if (recorded.store === 'sqlite') return { schema: recorded, isReachable: false };
  try {
    return { schema: await services.readSchema(environment, recorded.store, region), isReachable: true };
  } catch (error) {
    const where = region === undefined ? '' : ` in ${region}`;
    reporter.log(
      `cannot read the ${recorded.store} schema${where}, so the last known state applies: ${explain(error)}`,
    );
    return { schema: recorded, isReachable: false };
  }
}
