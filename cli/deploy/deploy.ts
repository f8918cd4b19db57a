/** Plans a deploy, asks once, prepares the account and the images, and starts the rollout. */

import { applyBoundaryPolicy, applyDeployPolicy } from '../account-setup/setup.ts';
import { bakeAndRecord } from '../images/bake-and-record.ts';
import { printedStep, type Step, stepsOfKind } from '../plan/step.ts';
import { runCdk } from '../project/child.ts';
import { updatedSecrets } from '../review/conditions.ts';
import { findInterruptions } from '../review/interruptions.ts';
import { type AccountState, readAccountState } from './account-state.ts';
import { deployedVersion, fingerprintOf } from './archive.ts';
import { confirm } from './confirm.ts';
import { type Context, DeployRefused, type Outcome } from './context.ts';
import { isInProgress } from './deployed-stacks.ts';
import { reportUnchanged } from './health.ts';
import { findObjections, findTimingObjections, rollbackObstacles } from './objections.ts';
import { checkAccount, findManualTasks } from './prerequisites.ts';
import { rollBackOnRequest } from './rollback.ts';
import { followUpNotes, rollOut } from './rollout.ts';
import { readSources, type Sources, uncommittedBakeFiles, writeSnapshots } from './sources.ts';
import { deployStacks, ignoredTagWarnings, makeDeployable } from './stack-operations.ts';
import { type Survey, surveyAccount } from './survey.ts';

export async function deploy(context: Context, state: AccountState): Promise<Outcome> {
  const { options, reporter } = context;
  const sources = await readSources(context);
  if (isBeingRolledBack(context, state, sources)) return rollBackOnRequest(context, state);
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
  if (sources.bakes.length > 0) {
    // The templates now have real AMI ids, and half an hour has passed.
    survey = await surveyAccount(context, await readAccountState(context, { waits: true }), await readSources(context));
    if (isBeingRolledBack(context, survey, survey.sources)) return rollBackOnRequest(context, survey);
    refuseIfAny(findObjections(survey, options));
  }
  if (sources.bakes.length > 0 || (options.assembly === undefined && uncommittedBakeFiles().length > 0))
    await reporter.step('write the snapshots', () => writeSnapshots(context));
  // `doctor` would report the remains of a failed creation as name conflicts.
  for (const stack of survey.failed) await reporter.step(`clear ${stack.name}`, () => makeDeployable(context, stack));
  for (const step of stepsOfKind(survey.steps, 'doctor')) await prepare(context, survey, step);
  return rollOut(context, survey);
}

/** Different sources are a fix, which replaces an interrupted rollback. */
function isBeingRolledBack({ options }: Context, { record }: AccountState, { stacks }: Sources): boolean {
  const { rollout } = record.value;
  return rollout?.rollbackCause !== undefined && rollout.release === fingerprintOf(stacks) && !options.retry;
}

/** @throws DeployRefused if the plan cannot run. */
async function presentPlan(context: Context, survey: Survey): Promise<void> {
  const { planInput, steps, comparison, deployed, failed, downgrade } = survey;
  const { dns, mail } = await findManualTasks(context, survey);
  const interruptions = planInput.isFirstDeploy
    ? []
    : findInterruptions(planInput, { hasNewImages: planInput.buildsImages });
  const isIrreversible = context.options.allowIrreversible && rollbackObstacles(survey).length > 0;
  const later = stepsOfKind(steps, 'follow-up', 'restart');
  const hasCheckStep = stepsOfKind(steps, 'doctor').length > 0;
  const account = hasCheckStep ? await checkAccount(context, survey, 'plan') : { objections: [], warnings: [] };
  context.reporter.plan({
    releases: { deployed: deployedVersion(deployed, survey.record.value), next: survey.sources },
    tasks: [...dns, ...mail, ...followUpNotes(steps).map((note) => `afterwards, ${note}`)],
    warnings: [
      ...survey.warnings,
      ...ignoredTagWarnings(),
      ...(downgrade ? [`These sources may be older than the deployed release: ${downgrade.reason}.`] : []),
      ...account.warnings,
      ...comparison.changes.losses.flatMap(({ resource, fate, lost }) => (lost ? `${resource} ${fate}.` : [])),
      ...interruptions.map(({ what, effect }) => `${what} ${effect}`),
      ...updatedSecrets(planInput).map(({ what }) => what),
      ...(isIrreversible ? ['This release cannot be rolled back.'] : []),
      ...failed.map(({ name, status }) => `${name} is ${status}, so it is deleted first, unless it may hold data.`),
      ...deployed.flatMap(({ name, status }) => (isInProgress(status) ? `${name} is ${status}.` : [])),
    ],
    steps: steps.filter((step) => !later.includes(step)).map(printedStep),
  });
  const dnsObjections = planInput.isFirstDeploy ? dns.map((task) => `no certificate can be issued yet: ${task}`) : [];
  refuseIfAny([
    ...dnsObjections,
    ...account.objections,
    ...findObjections(survey, context.options),
    ...findTimingObjections(context, survey),
  ]);
}

function refuseIfAny(objections: readonly string[]): void {
  if (objections.length > 0) throw new DeployRefused(objections.join('\nAlso, '));
}

/** Runs a step that does not affect the running service. */
async function prepare(context: Context, survey: Survey, { title, action }: Step): Promise<void> {
  const { reporter } = context;
  const { setup, sources } = survey;
  await context.assertLockHeld();
  await reporter.step(title, async () => {
    if (action.kind === 'policy') await applyDeployPolicy(setup);
    if (action.kind === 'boundary') await applyBoundaryPolicy(setup);
    if (action.kind === 'doctor') {
      const { objections, warnings } = await checkAccount(context, survey, 'setup');
      for (const warning of warnings) reporter.log(`warning: ${warning}`);
      refuseIfAny(objections);
    }
    const bootstrap = setup.bootstraps.find(({ region }) => action.kind === 'bootstrap' && region === action.region);
    if (bootstrap !== undefined) {
      await makeDeployable(context, { name: bootstrap.stackName, region: bootstrap.region });
      // Without `--app`, the CLI would synthesize again.
      await runCdk([...bootstrap.cdkArguments, '--app', sources.assembly], reporter.log);
    }
    if (action.kind === 'bake') {
      await deployStacks(context, sources.assembly, sources.pipelineStacks);
      await bakeAndRecord(process.cwd(), sources.bakes, reporter.log);
    }
  });
}
