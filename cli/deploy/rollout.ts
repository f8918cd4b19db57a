/** Runs the steps that change an environment, and keeps the deploy record such that a rerun can finish or undo them. */

import { explain } from '../../app/platform/explain.ts';
import { retry } from '../../app/platform/waiting.ts';
import { servingRegionsIn } from '../plan/plan.ts';
import { isServingStack } from '../plan/stack-queue.ts';
import { type Action, type Step, stepsOfKind } from '../plan/step.ts';
import { runCli } from '../project/child.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { readBaselines } from './baseline.ts';
import { BadRelease, type Context, listMessage, type Outcome } from './context.ts';
import { isDeployed } from './deployed-stacks.ts';
import { findStacks } from './environment-stacks.ts';
import { prepareExistingUser } from './existing-user.ts';
import { deleteStack } from './failed-creation.ts';
import { fingerprintOf } from './fingerprint.ts';
import { type Health, verifyRegion } from './health.ts';
import { findRouterFailures, ROUTER_BOOT_MS } from './log-routers.ts';
import { dataStackId, type Rollout, rolloutWithoutRelease, serviceImagesOf } from './record.ts';
import { BOOT_TIMEOUT_MS, isSelectedForSmokeTest } from './repeat-smoke-test.ts';
import { rollBack } from './rollback.ts';
import { afterMigrations, fullyMigrated } from './schema.ts';
import { versionOf } from './source-version.ts';
import { deployStacks, waitForRefreshes } from './stack-operations.ts';
import type { Survey } from './survey.ts';
import { recordedSyncNode, recordSyncNode, syncRecordFields } from './sync-state.ts';

const BOOT_RETRY_MS = 15_000;
const ROLLOUT_ACTIONS = [
  'deploy',
  'delete',
  'keys',
  'migrate',
  'sync-migrate',
  'verify',
  'init',
  'logs',
  'sync-init',
  'verify-sync',
] as const;

export function followUpNotes(steps: readonly Step[]): readonly string[] {
  return stepsOfKind(steps, 'follow-up', 'restart').map(({ title, commands, afterwards }) =>
    [title, ...commands, afterwards].join(': '),
  );
}

export async function rollOut(context: Context, survey: Survey): Promise<Outcome> {
  const { reporter } = context;
  const baseline = await reporter.step('read the health before the deploy', () => readBaselines(context, survey));
  const existingUser = await prepareExistingUser(context, survey, baseline);
  const rollout = await reporter.step('record the deployed templates', () => startRollout(survey, baseline));
  const outcome = await runSteps({ ...context, verifyExistingUser: existingUser.verify }, survey, rollout);
  return { ...outcome, unchecked: existingUser.describeUnchecked() };
}

async function runSteps(context: Context, survey: Survey, { baseline, notes }: Rollout): Promise<Outcome> {
  const { reporter } = context;
  const steps = stepsOfKind(survey.steps, ...ROLLOUT_ACTIONS);
  // Only a region's last smoke test counts, because `sync init` can repair what an earlier one found.
  const failuresByRegion = new Map<string, readonly string[]>();
  try {
    for (const { title, action } of steps) {
      await context.assertLockHeld();
      await reporter.step(title, async () => {
        if (action.kind !== 'verify' && action.kind !== 'verify-sync') return runAction(context, survey, action);
        if (!isSelectedForSmokeTest(context, action.region))
          return reporter.log('skipped, because of --smoke-test-regions');
        failuresByRegion.set(action.region, await runVerifyStep(context, action, baseline[action.region]));
      });
    }
  } catch (error) {
    if (!(error instanceof BadRelease) || survey.rollbackTarget === undefined) throw error;
    const cause = explain(error);
    reporter.log(`rolling back, because ${cause}`);
    return rollBack(context, cause).then(
      () => ({ outcome: 'rolled-back', cause }),
      (rollbackError: unknown) => ({ outcome: 'failed', cause: `${cause}\nThen: ${explain(rollbackError)}` }),
    );
  }
  const failures = [...failuresByRegion.values()].flat();
  await finishRollout(context, survey, failures.length === 0);
  if (failures.length === 0) return { outcome: 'deployed', notes };
  const heading =
    'all stacks are deployed, but these checks fail. They did not pass before, so nothing is rolled back:';
  return { outcome: 'failed', cause: listMessage(heading, failures), notes };
}

/**
 * @param baseline the region's health before the deploy, if it was measured. A new region has none.
 * @returns the failures that cause no rollback.
 */
async function runVerifyStep(
  context: Context,
  { kind, region }: { readonly kind: Action['kind']; readonly region: string },
  baseline: Health | undefined,
): Promise<readonly string[]> {
  // A rollback would not remove a new storage node, so the smoke test of `verify-sync` must not cause one.
  const baselineForRollback = kind === 'verify' ? baseline : undefined;
  const smokeTestFailures = await verifyRegion(context, region, baselineForRollback);
  // In a region with a baseline, the `verify` step has compared the log routers with it. In any other region, all log
  // routers must become healthy.
  const routerFailures = baseline === undefined ? await findRouterFailures(context, region, { waitMs: ROUTER_BOOT_MS }) : [];
  return [...smokeTestFailures, ...routerFailures];
}

async function startRollout(survey: Survey, baseline: Rollout['baseline']): Promise<Rollout> {
  const { record, sources, planInput, steps, rollbackTarget, deployed, schema, syncNodes } = survey;
  const rollout: Rollout = {
    release: fingerprintOf(sources.stacks),
    sources: versionOf(sources),
    images: serviceImagesOf([...(rollbackTarget?.stacks ?? []), ...deployed, ...sources.stacks]),
    from: rollbackTarget,
    baseline,
    newStores: planInput.newStores,
    notes: [...new Set([...(record.value.rollout?.notes ?? []), ...followUpNotes(steps)])],
  };
  await record.update({
    rollout,
    schema,
    ...syncRecordFields(syncNodes),
    rejected: undefined,
    stackId: dataStackId(deployed),
  });
  return rollout;
}

/** @param isHealthy if false, the next run repeats the smoke tests instead of reporting that all is done. */
async function finishRollout(
  { environment }: Context,
  { record, sources, rollbackTarget }: Survey,
  isHealthy: boolean,
): Promise<void> {
  const { schema, supportsTwoNodes, stacks, acceptedChanges } = sources;
  const { current, previous, stackId } = record.value;
  const release = fingerprintOf(stacks);
  const newestFirst = [rollbackTarget, current, previous];
  // A box's schema cannot be read from here, and the record may list migrations of a failed deploy that never ran. A
  // box does not start on a newer schema, so a healthy box has exactly the schema of these sources.
  const isHealthyBox = isHealthy && 'oneMachine' in environment.shape;
  await record.update({
    stackId: stackId ?? dataStackId((await findStacks(environment.name, servingRegionsIn(stacks))).stacks),
    current: { ...versionOf(sources), schema, supportsTwoNodes, stacks },
    previous: newestFirst.find((archive) => archive && fingerprintOf(archive.stacks) !== release),
    rollout: isHealthy ? undefined : rolloutWithoutRelease(),
    ...(isHealthyBox ? { schema: fullyMigrated('sqlite') } : {}),
    acceptedChanges,
  });
}

async function runAction(context: Context, survey: Survey, action: Action): Promise<void> {
  const { options, reporter, services } = context;
  const { record, sources, schema, planInput } = survey;
  const migrated = afterMigrations(schema);
  const bootTimeoutMs = planInput.isFirstDeploy ? BOOT_TIMEOUT_MS : 0;
  switch (action.kind) {
    case 'deploy':
      // A box migrates as soon as its new instance starts.
      if (schema.store === 'sqlite') await record.update({ schema: migrated });
      return deployAndVerifyOnError(context, survey, action.stacks);
    case 'delete':
      for (const stack of action.stacks) await deleteStack(stack, reporter.log);
      return;
    case 'keys':
      // `keys init` needs no running instance. The other commands open a tunnel, so they run through `services`.
      return runCli(action.cliArguments, reporter.log);
    case 'migrate':
      // Even a migration that is interrupted can exclude older releases.
      await record.update({ schema: { ...schema, required: migrated.required } });
      await services.runCli(action.cliArguments, reporter.log);
      return record.update({ schema: migrated });
    case 'sync-migrate': {
      const before = recordedSyncNode(record.value, action.node).schema;
      const after = afterMigrations(before);
      await recordSyncNode(record, action.node, { schema: { ...before, required: after.required } });
      await services.runCli(action.cliArguments, reporter.log);
      return recordSyncNode(record, action.node, { schema: after });
    }
    case 'sync-init': {
      // Even a command that fails may have registered the node.
      await recordSyncNode(record, action.node, { registration: 'unknown' });
      await retryWhileBooting(context, BOOT_TIMEOUT_MS, action.cliArguments);
      const after = afterMigrations(recordedSyncNode(record.value, action.node).schema);
      return recordSyncNode(record, action.node, { schema: after, registration: 'done' });
    }
    case 'logs':
      await retryWhileBooting(context, bootTimeoutMs, action.cliArguments);
      return record.update({ logSetup: sources.logSetup });
    case 'init': {
      const atOnce = options.atOnce && action.store === 'cassandra' ? ['--at-once', String(options.atOnce)] : [];
      await retryWhileBooting(context, bootTimeoutMs, [...action.cliArguments, ...atOnce]);
      const { rollout } = record.value;
      return record.update({
        rollout: rollout && { ...rollout, newStores: rollout.newStores.filter((store) => store !== action.store) },
        ...(action.store === schema.store ? { schema: migrated } : {}),
      });
    }
  }
}

/**
 * Deploys stacks, and verifies their region if that fails. The services may have been updated before another stack
 * failed, and their release must not be left running unchecked.
 * @throws BadRelease if the region is then less healthy than before, and otherwise the error of the deploy.
 */
async function deployAndVerifyOnError(
  context: Context,
  { sources, record, deployed }: Survey,
  stacks: readonly AssembledStack[],
): Promise<void> {
  const existing = stacks.filter(({ name }) => deployed.some((stack) => stack.name === name));
  for (const stack of existing) await waitForRefreshes(context, stack);
  // An unchanged stack is in the plan only because it must read the outputs of a recreated one.
  const force = stacks.some((stack) => isDeployed(stack, deployed));
  try {
    await deployStacks(context, sources.assembly, stacks, { force });
  } catch (error) {
    if (error instanceof BadRelease) throw error;
    const region = stacks.find((stack) => isServingStack(stack) || stack.layer === 'sync')?.region;
    if (region === undefined) throw error;
    const baseline = record.value.rollout?.baseline[region];
    if (baseline === undefined) throw error;
    await context.assertLockHeld();
    try {
      await verifyRegion(context, region, baseline);
    } catch (verifyError) {
      // BadRelease causes a rollback. Any other error would only hide why the deploy failed.
      if (verifyError instanceof BadRelease) throw verifyError;
    }
    throw error;
  }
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
