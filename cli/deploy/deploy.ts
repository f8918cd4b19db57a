/** Plans a deploy, asks once, prepares the account and the images, and starts the rollout. */

import { applyBoundaryPolicy, applyDeployPolicy } from '../account-setup/setup.ts';
import { bakeAndRecord } from '../images/bake-and-record.ts';
import { printedStep, type Step, stepsOfKind } from '../plan/step.ts';
import { runCdk } from '../project/child.ts';
import { updatedSecrets } from '../review/conditions.ts';
import { findInterruptions } from '../review/interruptions.ts';
import { type AccountState, readAccountState } from './account-state.ts';
import { deployedVersion } from './archive.ts';
import { deployStacks } from './cdk-deploy.ts';
import { ignoredTagWarnings } from './cdk-options.ts';
import { confirm } from './confirm.ts';
import { type Context, DeployRefused, type Outcome } from './context.ts';
import { isInProgress } from './deployed-stacks.ts';
import { fingerprintOf } from './fingerprint.ts';
import { findObjections, findTimingObjections, rollbackObstacles } from './objections.ts';
import { checkAccount, findManualTasks } from './prerequisites.ts';
import { planAndRollBack } from './rollback-command.ts';
import { nodesUnknownTo } from './rollback-plan.ts';
import { followUpNotes, runRollout } from './rollout.ts';
import { readSources, type Sources, uncommittedBakeFiles, writeSnapshots } from './sources.ts';
import { makeDeployable } from './stack-operations.ts';
import { type Survey, surveyAccount } from './survey.ts';
import { reportUnchanged } from './unchanged.ts';

export async function deploy(context: Context, state: AccountState): Promise<Outcome> {
  const { options, reporter } = context;
  const sources = await readSources(context);
  if (shouldResumeRollback(context, state, sources)) return planAndRollBack(context, state);
  let survey = await surveyAccount(context, state, sources);
  if (survey.steps.length === 0)
    return reportUnchanged(
      context,
      survey,
      'is up to date with the templates of these sources (manual changes are not detected)',
    );
  await presentPlan(context, survey);
  if (options.plan) return { outcome: 'planned' };
  await confirm(context, 'Deploy');

  for (const step of stepsOfKind(survey.steps, 'policy', 'boundary', 'bootstrap', 'bake'))
    await prepare(context, survey, step);
  const hasBaked = sources.bakes.length > 0;
  if (hasBaked) {
    // The templates now have real AMI ids, and the account may have changed during the half hour that a bake takes.
    const stateAfterBake = await readAccountState(context, { waitForStacks: true });
    const bakedSources = await readSources(context);
    survey = await surveyAccount(context, stateAfterBake, bakedSources);
    if (shouldResumeRollback(context, survey, bakedSources)) return planAndRollBack(context, survey);
    refuseIfAny(findObjections(survey, options));
  }
  // The repository keeps snapshots of the templates, which contain the AMI ids.
  const needsSnapshots = hasBaked || hasUncommittedBake(context);
  if (needsSnapshots) await reporter.step('write the snapshots', () => writeSnapshots(context));
  // Failed stacks are cleared first, because the account checks would report their remains as name conflicts.
  for (const stack of survey.failed) await reporter.step(`clear ${stack.name}`, () => makeDeployable(context, stack));
  for (const step of stepsOfKind(survey.steps, 'doctor')) await prepare(context, survey, step);
  return runRollout(context, survey);
}

/**
 * Whether a rollback of these same sources was interrupted, so that this run must finish it. Other sources count as a
 * fix, and are deployed instead.
 */
function shouldResumeRollback({ options }: Context, { record }: AccountState, { stacks }: Sources): boolean {
  const { rollout } = record.value;
  return rollout?.rollbackCause !== undefined && rollout.release === fingerprintOf(stacks) && !options.retry;
}

/** Whether an earlier run has baked images in this checkout. It may have stopped before it wrote the snapshots. */
function hasUncommittedBake({ options }: Context): boolean {
  return options.assembly === undefined && uncommittedBakeFiles().length > 0;
}

/** @throws DeployRefused if the plan cannot run. */
async function presentPlan(context: Context, survey: Survey): Promise<void> {
  const { planInput, steps, deployed } = survey;
  const { dns, mail } = await findManualTasks(context, survey);
  // The `doctor` step checks the account. Checks that need no setup run now, so that they fail before any change.
  const hasDoctorStep = stepsOfKind(steps, 'doctor').length > 0;
  const account = hasDoctorStep ? await checkAccount(context, survey, 'plan') : { objections: [], warnings: [] };
  const operatorSteps = stepsOfKind(steps, 'follow-up', 'restart');
  context.reporter.plan({
    releases: { deployed: deployedVersion(deployed, survey.record.value), next: survey.sources },
    tasks: [...dns, ...mail, ...followUpNotes(steps).map((note) => `afterwards, ${note}`)],
    warnings: planWarnings(context, survey, account.warnings),
    steps: steps.filter((step) => !operatorSteps.includes(step)).map(printedStep),
  });
  const dnsObjections = planInput.isFirstDeploy ? dns.map((task) => `no certificate can be issued yet: ${task}`) : [];
  refuseIfAny([
    ...dnsObjections,
    ...account.objections,
    ...findObjections(survey, context.options),
    ...findTimingObjections(context, survey),
  ]);
}

function planWarnings({ options }: Context, survey: Survey, accountWarnings: readonly string[]): readonly string[] {
  const { planInput, comparison, deployed, failed, downgrade } = survey;
  // `lost` describes the data that a resource holds, so stateless resources do not have it.
  const dataLosses = comparison.changes.losses.filter(({ lost }) => lost);
  const interruptions = planInput.isFirstDeploy
    ? []
    : findInterruptions(planInput, { hasNewImages: planInput.buildsImages });
  // Without the option, an irreversible release is refused instead.
  const warnsOfIrreversibility = options.allowIrreversible && rollbackObstacles(survey).length > 0;
  const addsSecondNode =
    survey.rollbackTarget !== undefined && nodesUnknownTo(survey.rollbackTarget, planInput.after).length > 0;
  const busyStacks = deployed.filter(({ status }) => isInProgress(status));
  return [
    ...survey.warnings,
    ...survey.setup.bootstrapWarnings,
    ...ignoredTagWarnings(),
    ...(downgrade ? [`These sources may be older than the deployed release: ${downgrade.reason}.`] : []),
    ...accountWarnings,
    ...dataLosses.map(({ resource, fate }) => `${resource} ${fate}.`),
    ...interruptions.map(({ what, effect }) => `${what} ${effect}`),
    ...updatedSecrets(planInput).map(({ what }) => what),
    ...(warnsOfIrreversibility ? ['This release cannot be rolled back.'] : []),
    ...(addsSecondNode ? ['Once a new storage node is registered, this deploy cannot be rolled back.'] : []),
    ...failed.map(({ name, status }) => `${name} is ${status}, so it is deleted first, unless it may hold data.`),
    ...busyStacks.map(({ name, status }) => `${name} is ${status}.`),
  ];
}

function refuseIfAny(objections: readonly string[]): void {
  if (objections.length > 0) throw new DeployRefused(objections.join('\nAlso, '));
}

/** Runs a step that does not affect the running service. */
async function prepare(context: Context, survey: Survey, { title, action }: Step): Promise<void> {
  await context.assertLockHeld();
  await context.reporter.step(title, async () => {
    if (action.kind === 'policy') await applyDeployPolicy(survey.setup);
    if (action.kind === 'boundary') await applyBoundaryPolicy(survey.setup);
    if (action.kind === 'bootstrap') await bootstrapRegion(context, survey, action.region);
    if (action.kind === 'bake') await bakeImages(context, survey.sources);
    if (action.kind === 'doctor') await checkAccountAfterSetup(context, survey);
  });
}

async function bootstrapRegion(context: Context, { setup, sources }: Survey, region: string): Promise<void> {
  const bootstrap = setup.bootstraps.find((needed) => needed.region === region);
  if (bootstrap === undefined) return;
  await makeDeployable(context, { name: bootstrap.stackName, region });
  // Without `--app`, the CDK CLI would synthesize again.
  await runCdk([...bootstrap.cdkArguments, '--app', sources.assembly], context.reporter.log);
}

/** Deploys the Image Builder pipelines, runs them, and records the new AMI ids in the checkout. */
async function bakeImages(context: Context, { assembly, pipelineStacks, bakes }: Sources): Promise<void> {
  await deployStacks(context, assembly, pipelineStacks);
  await bakeAndRecord(process.cwd(), bakes, context.reporter.log);
}

/** Runs the account checks that had to wait for the other preparations, and for failed stacks to be cleared. */
async function checkAccountAfterSetup(context: Context, survey: Survey): Promise<void> {
  const { options } = context;
  // The plan has already reported on the bootstraps, so check them again only if this deploy has changed one.
  const skipCheck = [...(options.skipCheck ?? []), ...(survey.setup.bootstraps.length === 0 ? ['bootstrap'] : [])];
  const { objections, warnings } = await checkAccount(
    { ...context, options: { ...options, skipCheck } },
    survey,
    'setup',
  );
  for (const warning of warnings) context.reporter.log(`warning: ${warning}`);
  refuseIfAny(objections);
}
