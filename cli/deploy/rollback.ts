/** Returns an environment to an archived release, after a failed deploy or for `picl-idp deploy --rollback`. */

import { join } from 'node:path';
import { EC2Client } from '@aws-sdk/client-ec2';
import { withClient } from '../../app/platform/aws.ts';
import { security } from '../../app/storage/cassandra/migrations/0008-security.ts';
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
import { syncNodeIn } from '../topology/stores.ts';
import { type AccountState, observeSchema, readAccountState, recordedSchema } from './account-state.ts';
import { deployedVersion, fingerprintOf, RELEASE_LAYERS, writeAssembly } from './archive.ts';
import { confirm } from './confirm.ts';
import { type Context, DeployRefused, type Outcome } from './context.ts';
import { checkRouters, isSelectedForSmokeTest, reportUnchanged, verifyRegion } from './health.ts';
import { ROUTER_BOOT_MS } from './log-routers.ts';
import { type Archive, type DeployRecord, haveSameImages, rolloutWithoutRelease, serviceImagesOf } from './record.ts';
import { planRollback, type RollbackPlan } from './rollback-plan.ts';
import { SCHEMA_OF_SOURCES } from './schema.ts';
import { cancelUpdate, deployStacks, makeDeployable } from './stack-operations.ts';
import { syncSchemaForRollback } from './sync-state.ts';

const REQUESTED = 'an operator ran --rollback';

/** Plans a rollback, asks, and runs it. It needs no synthesis, so it also works if the sources are broken. */
export async function planAndRollBack(context: Context, state: AccountState): Promise<Outcome> {
  const { deployed, record } = state;
  const { rollout, current, rejected } = record.value;
  const isCurrent = current !== undefined && fingerprintOf(current.stacks) === fingerprintOf(deployed);
  // Repeating a rollback must not go back another release.
  if (rollout?.from === undefined && isCurrent && rejected !== undefined)
    return reportUnchanged(context, state, 'was not changed, because its last release is already rolled back');
  const target = findTarget(record.value, isCurrent);
  const { stacks, obstacles } = await checkRollback(context, state, target);
  if (obstacles.length > 0) throw new DeployRefused(impossible(obstacles));
  const after = deployed.map((stack) => stacks.find(({ name }) => name === stack.name) ?? stack);
  context.reporter.plan({
    releases: { deployed: rollout?.from ? {} : deployedVersion(deployed, record.value), next: target },
    tasks: [],
    warnings: [
      ...(rollout?.from === undefined ? ['No release is being rolled out, so this undoes one that had finished.'] : []),
      'Data, secrets and schema stay as they are.',
      ...syncWarnings(deployed, target),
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
  const undone = rollout?.from
    ? rollout
    : { ...(rollout ?? rolloutWithoutRelease()), release: fingerprintOf(deployed) };
  const images = [...undone.images, ...serviceImagesOf([...deployed, ...target.stacks])];
  await record.update({ rollout: { ...undone, images: [...new Set(images)], from: target, rollbackCause: cause } });
  // An update that an interrupted rollback has started must go on.
  const updated = rollout?.rollbackCause === undefined ? deployed : stacks;
  for (const stack of updated.filter(({ layer }) => RELEASE_LAYERS.includes(layer))) await cancelUpdate(context, stack);
  await rollBack(context, cause);
  return context.options.rollback ? { outcome: 'rolled-back' } : { outcome: 'rolled-back', cause };
}

function syncWarnings(deployed: readonly AssembledStack[], target: Archive): readonly string[] {
  if (syncNodeIn(deployed) === syncNodeIn(target.stacks)) return [];
  return [
    'Sync storage stays, with its users and data. Until the next deploy, deleting an account does not delete its Sync data.',
  ];
}

/** @param isCurrent whether the environment runs what the last finished deploy left. */
function findTarget({ rollout, current, previous }: DeployRecord, isCurrent: boolean): Archive {
  if (rollout?.from !== undefined) return rollout.from;
  if (Object.keys(rollout?.baseline ?? {}).length > 0)
    throw new DeployRefused('the unfinished deploy did not change the release. Revert its change, and deploy that');
  // After a plain `cdk deploy`, the last release that this command deployed is the previous one.
  const target = isCurrent ? previous : current;
  if (target === undefined)
    throw new DeployRefused('no previous release is archived. Check out its commit, and deploy that');
  return target;
}

/** Undoes the deploy that the record describes. @throws Error if that is impossible, or does not restore service. */
export async function rollBack(context: Context, cause: string): Promise<void> {
  const { reporter } = context;
  const state = await readAccountState(context, { waitForStacks: true });
  const { deployed, record } = state;
  const { rollout, previous } = record.value;
  if (rollout?.from === undefined) throw new Error('the release did not change, so there is nothing to roll back');
  const { from, release } = rollout;
  const { stacks, obstacles } = await checkRollback(context, state, from);
  if (obstacles.length > 0) throw new Error(impossible(obstacles));
  await record.update({ rollout: { ...rollout, rollbackCause: cause } });
  const assembly = join(context.workFolder, 'rollback');
  writeAssembly(assembly, stacks);
  for (const stack of stacks) {
    await context.assertLockHeld();
    await reporter.step(`restore ${stack.name}`, () => deployStacks(context, assembly, [stack]));
  }
  // After a failed rollback, CloudFormation shows the old template although the resources do not match it.
  for (const stack of deployed) if (RELEASE_LAYERS.includes(stack.layer)) await makeDeployable(context, stack);
  const restored = deployed.map((stack) => stacks.find(({ name }) => name === stack.name) ?? stack);
  await record.update({
    current: { ...from, stacks: restored },
    previous: previous && fingerprintOf(previous.stacks) !== fingerprintOf(from.stacks) ? previous : undefined,
    // A store that the release added still needs its `cluster init`.
    rollout: rollout.newStores.length > 0 ? rolloutWithoutRelease(rollout.newStores) : undefined,
    rejected: { release, cause },
  });
  await reporter.step('smoke-test the restored release', async () => {
    const failures: string[] = [];
    for (const region of servingRegionsIn(deployed)) {
      if (!isSelectedForSmokeTest(context, region)) continue;
      failures.push(...(await verifyRegion(context, region)));
      if (rollout.baseline[region]?.unhealthyRouters === 0)
        failures.push(...(await checkRouters(context, region, ROUTER_BOOT_MS)));
    }
    if (failures.length > 0)
      throw new Error(`the previous release is restored, but it fails the smoke test: ${failures.join('; ')}`);
  });
}

async function checkRollback(context: Context, state: AccountState, target: Archive): Promise<RollbackPlan> {
  const { deployed, record } = state;
  const { schema, isReachable } = await observeSchema(context, recordedSchema(deployed, record.value));
  const { current, rollout } = record.value;
  let { required } = schema;
  // Two changes leave no record: a box that `cdk deploy` updated has migrated, and account security may be enabled.
  if (schema.store === 'sqlite' && !rollout?.from && !haveSameImages(current?.stacks ?? [], deployed))
    required = Math.max(required, SCHEMA_OF_SOURCES.sqlite);
  if (schema.store === 'cassandra' && !isReachable && !rollout?.from && schema.applied >= security.number)
    required = Math.max(required, security.number);
  const syncSchema = await syncSchemaForRollback(context, state, target.stacks);
  const restorable = await withRequiredBoundary(context, deployed, target);
  const { stacks, obstacles } = planRollback(deployed, restorable, { ...schema, required }, syncSchema);
  return { stacks, obstacles: [...obstacles, ...(await findDeletedImages(stacks))] };
}

/** Adds the permissions boundary to the roles of an older release, if the deploy policy now requires it. */
async function withRequiredBoundary(
  { environment: { account } }: Context,
  deployed: readonly AssembledStack[],
  target: Archive,
): Promise<Archive> {
  const removesBoundary =
    rolesByBoundary(deployed).bounded.length > 0 && rolesByBoundary(target.stacks).unbounded.length > 0;
  if (!removesBoundary || !requiresBoundary(await readPolicy(deployPolicyArn(account)))) return target;
  const stacks = structuredClone(target.stacks);
  for (const { resource } of rolesByBoundary(stacks).unbounded)
    Object.assign(resource.Properties ?? {}, { PermissionsBoundary: boundaryArn(account) });
  return { ...target, stacks };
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
  return ['a rollback is not safe, so deploy a fix instead:', ...obstacles].join('\n  ');
}
