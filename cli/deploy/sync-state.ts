/** Finds out what each storage node needs from a deploy, and keeps its schema and registration in the deploy record. */

import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { imagesIn } from '../plan/images.ts';
import type { PlanInput } from '../plan/step.ts';
import { createOperator } from '../smoke-test/access.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { hasSyncNode, isSyncStack, type SyncNode, syncNodesIn } from '../topology/stores.ts';
import { type AccountState, observeSchema } from './account-state.ts';
import type { Context } from './context.ts';
import type { DeployRecord, RecordStore, SyncNodeState, SyncNodeStates } from './record.ts';
import type { SyncFacts } from './rollback-plan.ts';
import { isMigrated, type SchemaState } from './schema.ts';

type Stacks = readonly AssembledStack[];

const UNKNOWN_SCHEMA: SchemaState = { store: 'sync', applied: 0, required: 0 };

export interface SyncSurvey extends Pick<PlanInput, 'syncNodesToInit' | 'syncNodesToMigrate'> {
  /** The nodes of the sources, before any migration. */
  readonly syncNodes: SyncNodeStates;
}

export async function surveySync(
  context: Context,
  { deployed, record }: AccountState,
  stacks: Stacks,
): Promise<SyncSurvey> {
  const nodes = syncNodesIn(stacks);
  const syncNodes: Record<string, SyncNodeState> = {};
  const syncNodesToMigrate: SyncNode[] = [];
  for (const node of nodes) {
    if (!hasSyncNode(deployed, node.url)) {
      syncNodes[node.url] = { schema: UNKNOWN_SCHEMA, registration: 'pending' };
      continue;
    }
    const recorded = recordedSyncNode(record.value, node);
    syncNodes[node.url] = recorded;
    const isBehind = recorded.schema.applied > 0 && !isMigrated(recorded.schema);
    if (!isBehind && storageImageOf(deployed, node) === storageImageOf(stacks, node)) continue;
    const { schema, isReachable } = await observeSchema(context, recorded.schema, node.region);
    syncNodes[node.url] = { ...recorded, schema };
    // `sync migrate` also applies a release's privileges. It connects through a storage instance, so it must not block
    // the release that repairs those, unless that release is known to need it. The commands of `--plan` keep it,
    // because a plan may be made without access to tunnels.
    if (isReachable || isBehind || context.options.plan) syncNodesToMigrate.push(node);
  }
  const syncNodesToInit = nodes.filter(({ url }) => syncNodes[url]?.registration !== 'done');
  return { syncNodes, syncNodesToInit, syncNodesToMigrate };
}

export function recordedSyncNode({ syncNodes, syncNode, syncSchema }: DeployRecord, { url }: SyncNode): SyncNodeState {
  const recorded = syncNodes?.[url];
  if (recorded !== undefined) return recorded;
  // The single-node format.
  const isOfOtherNode = syncNode !== undefined && syncNode !== url;
  const schema = syncSchema === undefined || isOfOtherNode ? UNKNOWN_SCHEMA : syncSchema;
  return { schema, registration: syncNode === url ? 'done' : 'unknown' };
}

/** The stored format has its own fields for a single node. */
export function syncRecordFields(syncNodes: SyncNodeStates): DeployRecord {
  const entries = Object.entries(syncNodes);
  if (entries.length > 1) return { syncNodes, syncNode: undefined, syncSchema: undefined };
  const [url, state] = entries[0] ?? [];
  return {
    syncNodes: undefined,
    syncNode: state?.registration === 'done' ? url : undefined,
    syncSchema: state?.schema,
  };
}

export function recordSyncNode(record: RecordStore, node: SyncNode, changes: Partial<SyncNodeState>): Promise<void> {
  const state = { ...recordedSyncNode(record.value, node), ...changes };
  return record.update(syncRecordFields({ ...record.value.syncNodes, [node.url]: state }));
}

export function schemasOf(syncNodes: SyncNodeStates): readonly SchemaState[] {
  return Object.values(syncNodes).map(({ schema }) => schema);
}

/** Reads what a rollback to `target` must respect. A node's schema matters only if its image goes back. */
export async function readSyncFacts(
  context: Context,
  { deployed, record }: AccountState,
  target: Stacks,
): Promise<SyncFacts> {
  const schemas: SchemaState[] = [];
  const registered: string[] = [];
  for (const node of syncNodesIn(deployed)) {
    const { schema, registration } = recordedSyncNode(record.value, node);
    if (hasSyncNode(target, node.url) && storageImageOf(deployed, node) !== storageImageOf(target, node))
      schemas.push((await observeSchema(context, schema, node.region)).schema);
    if (registration !== 'pending' || (await isRegisteredByHand(context, node))) registered.push(node.url);
  }
  return { schemas, registered };
}

/** The release that needs the rollback may have broken the dbwriters, so the record is the fallback. */
async function isRegisteredByHand({ environment, services, reporter }: Context, { url }: SyncNode): Promise<boolean> {
  try {
    return (await services.listRegisteredNodes(environment)).includes(url);
  } catch (error) {
    reporter.log(`cannot list the storage nodes, so ${url} counts as not yet registered: ${explain(error)}`);
    return false;
  }
}

export async function listRegisteredNodes(environment: Environment): Promise<readonly string[]> {
  await using cleanup = new AsyncDisposableStack();
  const operator = createOperator(environment, primaryRegion(environment).name, cleanup);
  const { nodes } = await operator.listNodes({ service: SYNC_SERVICE });
  return nodes.map(({ node }) => node);
}

function storageImageOf(stacks: Stacks, { region }: SyncNode): string | undefined {
  return imagesIn(stacks.filter((stack) => isSyncStack(stack) && stack.region === region))[0];
}
