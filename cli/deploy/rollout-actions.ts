/**
 * Runs the actions of a rollout that change something: stack deploys, and `picl-idp` commands such as migrations. Any
 * of them can be interrupted, so the deploy record in S3 gets the worst case before an action, and the result after it.
 */

import { retry } from '../../app/platform/concurrency/waiting.ts';
import type { StoreKind } from '../../regions/schema.ts';
import { isServingStack } from '../plan/stack-queue.ts';
import type { Action } from '../plan/step.ts';
import { runCli } from '../project/child.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { SyncNode } from '../topology/stores.ts';
import { deployStacks } from './cdk-deploy.ts';
import { BadRelease, type Context } from './context.ts';
import { isDeployed } from './deployed-stacks.ts';
import { deleteStack } from './failed-creation.ts';
import { verifyRegion } from './health.ts';
import { BOOT_TIMEOUT_MS } from './repeat-smoke-test.ts';
import { afterMigrations } from './schema.ts';
import { waitForRefreshes } from './stack-operations.ts';
import type { Survey } from './survey.ts';
import { recordedSyncNode, recordSyncNode } from './sync-state.ts';

const BOOT_RETRY_MS = 15_000;

/** An action that runs `picl-idp` with these arguments. */
interface Command {
  readonly cliArguments: readonly string[];
}

interface StoreCommand extends Command {
  /** The accounts database to work on: Cassandra or MySQL. */
  readonly store: StoreKind;
}

interface SyncCommand extends Command {
  /** The storage node to work on. */
  readonly node: SyncNode;
}

/** @param survey the sources to deploy, the account's state before the deploy, and the deploy record. */
export async function runAction(context: Context, survey: Survey, action: Action): Promise<void> {
  switch (action.kind) {
    case 'deploy':
      return deployAndVerifyOnError(context, survey, action.stacks);
    case 'delete':
      for (const stack of action.stacks) await deleteStack(stack, context.reporter.log);
      return;
    case 'keys':
      // `keys init` generates the missing secrets. Unlike the commands below, it needs no tunnel to an instance, so it
      // does not run through `context.services`.
      return runCli(action.cliArguments, context.reporter.log);
    case 'init':
      return initAccountsStore(context, survey, action);
    case 'migrate':
      return migrateAccountsStore(context, survey, action);
    case 'sync-init':
      return initSyncNode(context, survey, action);
    case 'sync-migrate':
      return migrateSyncNode(context, survey, action);
    case 'logs':
      return setUpOpenSearch(context, survey, action);
  }
}

/** Deploys stacks. @throws BadRelease if that fails and leaves their region less healthy, or else the CDK's error. */
async function deployAndVerifyOnError(
  context: Context,
  survey: Survey,
  stacks: readonly AssembledStack[],
): Promise<void> {
  const { sources, record, schema, deployed } = survey;
  // SQLite is migrated as soon as the new instance starts, so record the migrations before the deploy.
  if (schema.store === 'sqlite') await record.update({ schema: afterMigrations(schema) });

  // An earlier update may still be replacing instances, in an Auto Scaling instance refresh.
  const existingStacks = stacks.filter(({ name }) => deployed.some((stack) => stack.name === name));
  for (const stack of existingStacks) await waitForRefreshes(context, stack);

  // An unchanged stack is in the plan only to read the outputs of a recreated one. The CDK skips it unless forced.
  const hasUnchangedStack = stacks.some((stack) => isDeployed(stack, deployed));
  try {
    await deployStacks(context, sources.assembly, stacks, { force: hasUnchangedStack });
  } catch (error) {
    if (!(error instanceof BadRelease)) await verifyAfterFailedDeploy(context, survey, stacks);
    throw error;
  }
}

/**
 * Checks the region of a failed deploy. The services may have been updated before another stack failed, and their
 * release must not be left running unchecked.
 * @throws BadRelease, which causes a rollback, if the region is less healthy than before.
 */
async function verifyAfterFailedDeploy(
  context: Context,
  { record }: Survey,
  stacks: readonly AssembledStack[],
): Promise<void> {
  const region = stacks.find((stack) => isServingStack(stack) || stack.layer === 'sync')?.region;
  if (region === undefined) return;
  const baseline = record.value.rollout?.baseline[region];
  if (baseline === undefined) return;
  await context.assertLockHeld();
  try {
    await verifyRegion(context, region, baseline);
  } catch (error) {
    // Any other error is dropped, because it would hide why the deploy failed.
    if (error instanceof BadRelease) throw error;
  }
}

/** Runs `cluster init`, and removes the store from the record's list of those that still need it. */
async function initAccountsStore(context: Context, survey: Survey, command: StoreCommand): Promise<void> {
  const { record, schema } = survey;
  const { atOnce } = context.options;
  const cliArguments = [...command.cliArguments];
  if (command.store === 'cassandra' && atOnce) cliArguments.push('--at-once', String(atOnce));
  await retryWhileBooting(context, bootTimeoutOnFirstDeploy(survey), cliArguments);

  const recorded = record.value.rollout;
  const newStores = recorded?.newStores.filter((store) => store !== command.store) ?? [];
  const rollout = recorded && { ...recorded, newStores };
  // `cluster init` also applies all migrations, but the record tracks only the schema of the store that is in use.
  const isStoreInUse = command.store === schema.store;
  await record.update(isStoreInUse ? { rollout, schema: afterMigrations(schema) } : { rollout });
}

async function migrateAccountsStore(context: Context, { record, schema }: Survey, command: Command): Promise<void> {
  const migrated = afterMigrations(schema);
  // First raise the version that releases must support, because even an interrupted migration can exclude older ones.
  await record.update({ schema: { ...schema, required: migrated.required } });
  await context.services.runCli(command.cliArguments, context.reporter.log);
  await record.update({ schema: migrated });
}

/** Runs `sync init`, which creates the node's schema and registers the node, so that users are assigned to it. */
async function initSyncNode(context: Context, { record }: Survey, { node, cliArguments }: SyncCommand): Promise<void> {
  // First mark the registration as unknown, because even a command that fails may have registered the node.
  await recordSyncNode(record, node, { registration: 'unknown' });
  // A node can be added in any deploy, so its instances may be booting even if this is not the first one.
  await retryWhileBooting(context, BOOT_TIMEOUT_MS, cliArguments);
  const { schema } = recordedSyncNode(record.value, node);
  await recordSyncNode(record, node, { schema: afterMigrations(schema), registration: 'done' });
}

/** Runs `sync migrate`, and records it in the same two steps as `migrateAccountsStore`. */
async function migrateSyncNode(context: Context, { record }: Survey, command: SyncCommand): Promise<void> {
  const { schema } = recordedSyncNode(record.value, command.node);
  const migrated = afterMigrations(schema);
  await recordSyncNode(record, command.node, { schema: { ...schema, required: migrated.required } });
  await context.services.runCli(command.cliArguments, context.reporter.log);
  await recordSyncNode(record, command.node, { schema: migrated });
}

/** Runs `logs init`, and records the settings that it has applied. */
async function setUpOpenSearch(context: Context, survey: Survey, command: Command): Promise<void> {
  await retryWhileBooting(context, bootTimeoutOnFirstDeploy(survey), command.cliArguments);
  await survey.record.update({ logSetup: survey.sources.logSetup });
}

/** Returns how long to wait for instances that only a first deploy has to boot. */
function bootTimeoutOnFirstDeploy({ planInput }: Survey): number {
  return planInput.isFirstDeploy ? BOOT_TIMEOUT_MS : 0;
}

/** Repeats an idempotent command while the instances that it connects through are still booting. */
async function retryWhileBooting(
  { services, reporter }: Context,
  timeoutMs: number,
  cliArguments: readonly string[],
): Promise<void> {
  const deadline = services.clock.now() + timeoutMs;
  await retry(() => services.runCli(cliArguments, reporter.log), {
    shouldRetry: () => services.clock.now() < deadline,
    pause: () => {
      reporter.log('trying again, since new instances may still be booting');
      return services.clock.sleep(BOOT_RETRY_MS);
    },
  });
}
