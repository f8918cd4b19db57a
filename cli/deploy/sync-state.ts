/** Finds out what an environment's Sync storage needs from a deploy, and which schema its database has. */

import { imagesIn } from '../plan/images.ts';
import type { PlanInput } from '../plan/step.ts';
import { keepsSyncNode } from '../plan/sync-steps.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { isSyncStack, syncNodeIn } from '../topology/stores.ts';
import { type AccountState, observeSchema } from './account-state.ts';
import type { Context } from './context.ts';
import { isMigrated, type SchemaState } from './schema.ts';

const UNKNOWN_SCHEMA: SchemaState = { store: 'sync', applied: 0, required: 0 };

export interface SyncSurvey extends Pick<PlanInput, 'needsSyncInit' | 'needsSyncMigration'> {
  readonly syncSchema: SchemaState;
}

export async function surveySync(
  context: Context,
  { deployed, record }: AccountState,
  stacks: readonly AssembledStack[],
): Promise<SyncSurvey> {
  const node = syncNodeIn(stacks);
  if (!keepsSyncNode({ before: deployed, after: stacks }))
    return { needsSyncInit: node !== undefined, needsSyncMigration: false, syncSchema: UNKNOWN_SCHEMA };
  const { syncNode, syncSchema: recorded = UNKNOWN_SCHEMA } = record.value;
  const needsSyncInit = syncNode !== node;
  const isBehind = recorded.applied > 0 && !isMigrated(recorded);
  if (!isBehind && storageImageOf(deployed) === storageImageOf(stacks))
    return { needsSyncInit, needsSyncMigration: false, syncSchema: recorded };
  const { schema, isReachable } = await observeSchema(context, recorded);
  // `sync migrate` also applies a release's privileges. It connects through a storage instance, so it must not block the
  // release that repairs those, unless that release is known to need it.
  return { needsSyncInit, needsSyncMigration: isReachable || isBehind, syncSchema: schema };
}

/** Reads the schema that a rollback to `target` must support. It matters only if the storage image goes back. */
export async function syncSchemaForRollback(
  context: Context,
  { deployed, record }: AccountState,
  target: readonly AssembledStack[],
): Promise<SchemaState> {
  if (!keepsSyncNode({ before: deployed, after: target }) || storageImageOf(deployed) === storageImageOf(target))
    return UNKNOWN_SCHEMA;
  return (await observeSchema(context, record.value.syncSchema ?? UNKNOWN_SCHEMA)).schema;
}

function storageImageOf(stacks: readonly AssembledStack[]): string | undefined {
  return imagesIn(stacks.filter(isSyncStack))[0];
}
