/** Returns an environment to an archived release, after a failed deploy or for `picl-idp deploy --rollback`. */

import { join } from 'node:path';
import { EC2Client } from '@aws-sdk/client-ec2';
import { withClient } from '../../app/platform/aws.ts';
import { security as securityMigration } from '../../app/storage/cassandra/migrations/0008-security.ts';
import { boundaryArn } from '../../lib/names.ts';
import { requiresBoundary, rolesByBoundary } from '../account-setup/boundary.ts';
import { deployPolicyArn, readPolicy } from '../account-setup/iam.ts';
import { readParameter } from '../aws/ssm-parameter.ts';
import { describeAmi } from '../images/amis.ts';
import { imagesIn } from '../plan/images.ts';
import { servingRegionsIn } from '../plan/plan.ts';
import { stackMinutes } from '../plan/stack-queue.ts';
import { findInterruptions } from '../review/interruptions.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { AMI_PARAMETER_PREFIX } from '../topology/instance-groups.ts';
import { hasSyncNode, syncNodesIn } from '../topology/stores.ts';
import {
  type AccountState,
  type ObservedSchema,
  observeSchema,
  readAccountState,
  recordedSchema,
} from './account-state.ts';
import { deployedVersion } from './archive.ts';
import { confirm } from './confirm.ts';
import { type Context, DeployRefused, listMessage, type Outcome } from './context.ts';
import { notChecked } from './existing-user.ts';
import { fingerprintOf, haveSameRelease, RELEASE_LAYERS } from './fingerprint.ts';
import { verifyRegion } from './health.ts';
import { findRouterFailures, ROUTER_BOOT_MS } from './log-routers.ts';
import {
  type Archive,
  type DeployRecord,
  haveSameImages,
  isReplacingRelease,
  rolloutWithoutRelease,
  serviceImagesOf,
} from './record.ts';
import { isSelectedForSmokeTest } from './repeat-smoke-test.ts';
import { planRollback, type RollbackPlan } from './rollback-plan.ts';
import { SCHEMA_OF_SOURCES } from './schema.ts';
import { cancelUpdate, deployStacks, makeDeployable } from './stack-operations.ts';
import { readSyncFacts } from './sync-state.ts';
import { reportUnchanged } from './unchanged.ts';
import { writeAssembly } from './write-assembly.ts';

const REQUESTED = 'an operator ran --rollback';

/**
 * Plans a rollback, asks, and runs it, for `--rollback` or to resume an interrupted rollback. It needs no synthesis, so
 * it also works if the sources are broken.
 */
export async function planAndRollBack(context: Context, state: AccountState): Promise<Outcome> {
  const { deployed, record } = state;
  const { rollout, current, rejected } = record.value;
  const isCurrent = current !== undefined && haveSameRelease(current.stacks, deployed);
  // A finished rollback sets `rejected`, and the next deploy clears it.
  const isAlreadyRolledBack = rejected !== undefined && isCurrent && !isReplacingRelease(rollout);
  // Repeating a rollback must not go back another release.
  if (isAlreadyRolledBack)
    return reportUnchanged(context, state, 'was not changed, because its last release is already rolled back');
  const rollbackTarget = chooseRollbackTarget(record.value, isCurrent);
  const { stacks, obstacles } = await checkRollback(context, state, rollbackTarget);
  if (obstacles.length > 0) throw new DeployRefused(impossible(obstacles));
  const after = withRestoredStacks(deployed, stacks);
  // During a rollout, the environment may run a mix of two releases. The plan prints `{}` as an unknown version.
  const runningVersion = isReplacingRelease(rollout) ? {} : deployedVersion(deployed, record.value);
  context.reporter.plan({
    releases: { deployed: runningVersion, next: rollbackTarget },
    tasks: [],
    warnings: [
      ...(isReplacingRelease(rollout) ? [] : ['No release is being rolled out, so this undoes one that had finished.']),
      'Data, secrets and schema stay as they are.',
      ...syncWarnings(deployed, rollbackTarget),
      ...findInterruptions({ before: deployed, after }).map(({ what, effect }) => `${what} ${effect}`),
    ],
    steps: [
      ...stacks.map((stack) => ({ title: `restore ${stack.name}`, commands: [], minutes: stackMinutes(stack, true) })),
      { title: 'smoke-test the restored release', commands: [], minutes: 1 },
    ],
  });
  if (context.options.plan) return { outcome: 'planned' };
  await confirm(context, 'Roll back');
  const cause = rollout?.rollbackCause ?? REQUESTED;
  await recordRollbackStart(state, rollbackTarget, cause);
  const isResumed = rollout?.rollbackCause !== undefined;
  if (isResumed) {
    // Let the updates of the interrupted rollback finish. `stacks` holds only those that it has not reached, because a
    // stack that it is updating already reports the archived template.
    await cancelReleaseUpdates(context, stacks);
  } else {
    await cancelReleaseUpdates(context, deployed);
  }
  await rollBack(context, cause);
  const unchecked = notChecked('this run has no test account from before the release');
  // A `cause` makes the command exit with 1, which is right only if the operator asked for a deploy.
  return { outcome: 'rolled-back', unchecked, ...(context.options.rollback ? {} : { cause }) };
}

/** Cancels the running updates of those stacks that belong to the release. */
async function cancelReleaseUpdates(context: Context, stacks: readonly AssembledStack[]): Promise<void> {
  for (const stack of stacks) if (RELEASE_LAYERS.includes(stack.layer)) await cancelUpdate(context, stack);
}

/** Returns all of the environment's stacks as they are after the rollback. */
function withRestoredStacks(
  deployed: readonly AssembledStack[],
  restored: readonly AssembledStack[],
): readonly AssembledStack[] {
  return deployed.map((stack) => restored.find(({ name }) => name === stack.name) ?? stack);
}

/**
 * Records the rollback, so that a rerun can resume it. `rollBack` undoes the recorded rollout, so a release that had
 * finished deploying is recorded as a rollout again.
 */
async function recordRollbackStart(
  { deployed, record }: AccountState,
  rollbackTarget: Archive,
  cause: string,
): Promise<void> {
  const rollout = record.value.rollout ?? rolloutWithoutRelease();
  const releaseToUndo = isReplacingRelease(rollout) ? rollout.release : fingerprintOf(deployed);
  const images = new Set([...rollout.images, ...serviceImagesOf([...deployed, ...rollbackTarget.stacks])]);
  await record.update({
    rollout: { ...rollout, release: releaseToUndo, images: [...images], from: rollbackTarget, rollbackCause: cause },
  });
}

function syncWarnings(deployed: readonly AssembledStack[], rollbackTarget: Archive): readonly string[] {
  const nodes = syncNodesIn(deployed);
  const added = nodes.filter(({ url }) => !hasSyncNode(rollbackTarget.stacks, url));
  if (added.length === 0) return [];
  if (nodes.length > 1)
    return added.map(({ url }) => `The stacks of ${url} stay. Do not register it: the next deploy does that.`);
  return [
    'Sync storage stays, with its users and data. Until the next deploy, deleting an account does not delete its Sync data.',
  ];
}

/** @param isCurrent whether the environment runs what the last finished deploy left. */
function chooseRollbackTarget({ rollout, current, previous }: DeployRecord, isCurrent: boolean): Archive {
  if (isReplacingRelease(rollout)) return rollout.from;
  // An unfinished deploy may be changing something else, such as the network. Going back a release would not undo that.
  // Its health baseline tells such a deploy from a first deploy or a placeholder rollout, which have none.
  const isChangingOtherStacks = Object.keys(rollout?.baseline ?? {}).length > 0;
  if (isChangingOtherStacks)
    throw new DeployRefused('the unfinished deploy did not change the release. Revert its change, and deploy that');
  // After a plain `cdk deploy`, the last release that this command deployed is the previous one.
  const rollbackTarget = isCurrent ? previous : current;
  if (rollbackTarget === undefined)
    throw new DeployRefused('no previous release is archived. Check out its commit, and deploy that');
  return rollbackTarget;
}

/** Undoes the deploy that the record describes. @throws Error if that is impossible, or does not restore service. */
export async function rollBack(context: Context, cause: string): Promise<void> {
  const { reporter } = context;
  const state = await readAccountState(context, { waitForStacks: true });
  const { deployed, record } = state;
  const { rollout, previous } = record.value;
  if (!isReplacingRelease(rollout)) throw new Error('the release did not change, so there is nothing to roll back');
  const rollbackTarget = rollout.from;
  const { stacks, obstacles } = await checkRollback(context, state, rollbackTarget);
  if (obstacles.length > 0) {
    // A rerun has no account from before the release, so it could find this release healthy.
    await record.update({ rejected: { release: rollout.release, cause } });
    throw new Error(impossible(obstacles));
  }
  await record.update({ rollout: { ...rollout, rollbackCause: cause } });
  const assembly = join(context.workFolder, 'rollback');
  writeAssembly(assembly, stacks);
  for (const stack of stacks) {
    await context.assertLockHeld();
    await reporter.step(`restore ${stack.name}`, () => deployStacks(context, assembly, [stack]));
  }
  // If CloudFormation's own rollback of a stack has failed, it shows the old template, but the resources differ.
  for (const stack of deployed) if (RELEASE_LAYERS.includes(stack.layer)) await makeDeployable(context, stack);
  const isPreviousRestored = previous && haveSameRelease(previous.stacks, rollbackTarget.stacks);
  await record.update({
    current: { ...rollbackTarget, stacks: withRestoredStacks(deployed, stacks) },
    previous: isPreviousRestored ? undefined : previous,
    // A store that the release added still needs its `cluster init`.
    rollout: rollout.newStores.length > 0 ? rolloutWithoutRelease(rollout.newStores) : undefined,
    rejected: { release: rollout.release, cause },
  });
  await reporter.step('smoke-test the restored release', async () => {
    const failures: string[] = [];
    for (const region of servingRegionsIn(deployed)) {
      if (!isSelectedForSmokeTest(context, region)) continue;
      failures.push(...(await verifyRegion(context, region)));
      // The rollback is not expected to repair log routers that were unhealthy before the deploy.
      const wereAllRoutersHealthy = rollout.baseline[region]?.unhealthyRouters === 0;
      if (wereAllRoutersHealthy) failures.push(...(await findRouterFailures(context, region, { waitMs: ROUTER_BOOT_MS })));
    }
    if (failures.length > 0)
      throw new Error(`the previous release is restored, but it fails the smoke test: ${failures.join('; ')}`);
  });
}

async function checkRollback(context: Context, state: AccountState, rollbackTarget: Archive): Promise<RollbackPlan> {
  const { deployed, record } = state;
  const observed = await observeSchema(context, recordedSchema(deployed, record.value));
  const schema = { ...observed.schema, required: requiredSchemaVersion(state, observed) };
  const sync = await readSyncFacts(context, state, rollbackTarget.stacks);
  const restorable = await withRequiredBoundary(context, deployed, rollbackTarget);
  const { stacks, obstacles } = planRollback(deployed, restorable, schema, sync);
  return { stacks, obstacles: [...obstacles, ...(await findDeletedImages(stacks))] };
}

/**
 * Returns the schema version that the restored release must support. Between deploys, that version can rise in two ways
 * that the record does not show. If either may have happened, this assumes that it has.
 */
function requiredSchemaVersion({ deployed, record }: AccountState, { schema, isReachable }: ObservedSchema): number {
  const { current, rollout } = record.value;
  if (isReplacingRelease(rollout)) return schema.required;

  // A box migrates when it starts, also after `cdk deploy` has given it a new image.
  if (schema.store === 'sqlite' && !haveSameImages(current?.stacks ?? [], deployed))
    return Math.max(schema.required, SCHEMA_OF_SOURCES.sqlite);

  // Once the security migration is applied, an operator can enable features such as second factors. That excludes the
  // releases from before the migration, and only Cassandra itself records it.
  if (schema.store === 'cassandra' && !isReachable && schema.applied >= securityMigration.number)
    return Math.max(schema.required, securityMigration.number);

  return schema.required;
}

/** Adds the permissions boundary to the roles of an older release, if the deploy policy now requires it. */
async function withRequiredBoundary(
  { environment: { account } }: Context,
  deployed: readonly AssembledStack[],
  rollbackTarget: Archive,
): Promise<Archive> {
  const removesBoundary =
    rolesByBoundary(deployed).bounded.length > 0 && rolesByBoundary(rollbackTarget.stacks).unbounded.length > 0;
  if (!removesBoundary || !requiresBoundary(await readPolicy(deployPolicyArn(account)))) return rollbackTarget;
  const stacks = structuredClone(rollbackTarget.stacks);
  for (const { resource } of rolesByBoundary(stacks).unbounded)
    Object.assign(resource.Properties ?? {}, { PermissionsBoundary: boundaryArn(account) });
  return { ...rollbackTarget, stacks };
}

/** An operator may have deleted old AMIs. A box is not affected, because its stack bakes the image again. */
async function findDeletedImages(stacks: readonly AssembledStack[]): Promise<readonly string[]> {
  const obstacles: string[] = [];
  const launching = stacks.filter(({ layer }) => layer !== 'box');
  for (const [region, regionStacks] of Map.groupBy(launching, (stack) => stack.region)) {
    for (const image of new Set(imagesIn(regionStacks))) {
      const id = image.startsWith(AMI_PARAMETER_PREFIX)
        ? await readParameter(region, image.slice(AMI_PARAMETER_PREFIX.length))
        : image;
      const ami =
        id === undefined ? undefined : await withClient(new EC2Client({ region }), (ec2) => describeAmi(ec2, id));
      if (ami?.State !== 'available') obstacles.push(`the AMI ${id ?? image} no longer exists in ${region}`);
    }
  }
  return obstacles;
}

function impossible(obstacles: readonly string[]): string {
  return listMessage('a rollback is not safe, so deploy a fix instead:', obstacles);
}
