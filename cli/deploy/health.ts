/**
 * Decides whether a release has made a region less healthy. It compares these signals with the baseline, their state
 * before the deploy: the smoke test, a test account that the old release created, the log routers (the instances that
 * receive the services' logs and metrics), and the alarms.
 *
 * A check is `failed` if the service is at fault, and `inconclusive` if the operator's side is. Both are "problems". A
 * "regression" is a failure that the baseline does not explain, and only that causes a rollback.
 */

import type { Checks } from '../../app/probe/checks/checklist.ts';
import { checkText, hasFailure, hasPassed, isInconclusive, listProblems } from '../smoke-test/checks.ts';
import { alarmsToWatch, readAlarms, watchAlarms } from './alarms.ts';
import { BadRelease, type Context, DeployRefused } from './context.ts';
import { countUnhealthyRouters, describeUnhealthyRouters, requireNoRouterRegression } from './log-routers.ts';
import { BOOT_TIMEOUT_MS, repeatSmokeTest } from './repeat-smoke-test.ts';

export interface Health {
  /** The results of the smoke test. */
  readonly checks: Checks;
  /** The logical ids of the service-health alarms that were not firing. Unlike names, these ids never change. */
  readonly quietAlarms: readonly string[];
  /** The number of unhealthy log routers. It is absent if it could not be read. */
  readonly unhealthyRouters?: number | undefined;
}

/** Measures a region's baseline, and logs its problems. @throws DeployRefused if the smoke test cannot run here. */
export async function readHealth(context: Context, region: string): Promise<Health> {
  const checks = await repeatSmokeTest(context, region);
  if (isInconclusive(checks))
    throw new DeployRefused(
      `the smoke test cannot run in ${region}: ${listProblems(checks).join('; ')}. Fix that, or leave the region out of --smoke-test-regions`,
    );
  const alarms = await readAlarms(context, region);
  const unhealthyRouters = await countUnhealthyRouters(context, region);

  const firingAlarmNames = alarms.filter(({ isFiring }) => isFiring).map(({ name }) => name);
  const problems = [...listProblems(checks), ...firingAlarmNames];
  if (unhealthyRouters) problems.push(describeUnhealthyRouters(unhealthyRouters));
  for (const problem of problems) context.reporter.log(`${region}, before the deploy: ${problem}`);

  const quietAlarms = alarms.filter(({ isFiring }) => !isFiring).map(({ id }) => id);
  return { checks, unhealthyRouters, quietAlarms };
}

/**
 * Tests a region after it has changed.
 * @param baseline without it, as in a new region, no failure is a regression, and routers and alarms are not checked.
 * @returns a message for each problem that is not a regression.
 * @throws BadRelease for a regression. Error if the smoke test could not finish.
 */
export async function verifyRegion(context: Context, region: string, baseline?: Health): Promise<readonly string[]> {
  // When CloudFormation replaces a cluster's instances, it waits until the new ones are healthy. It does not wait for a
  // region's first instances, or for a box (an environment on a single instance).
  const isBox = context.environment.kind === 'box';
  const mayBeBooting = isBox || baseline === undefined;
  const smokeChecks = await repeatSmokeTest(context, region, { bootTimeoutMs: mayBeBooting ? BOOT_TIMEOUT_MS : 0 });
  if (baseline !== undefined) requireNoRegression(region, findRegressions(baseline.checks, smokeChecks));

  // The test account's checks report older failures as skipped, so each one that failed is a regression.
  const testAccountChecks = (await context.verifyExistingUser?.(region, smokeChecks)) ?? [];
  if (baseline !== undefined) {
    const failedChecks = testAccountChecks.filter(({ verdict }) => verdict === 'failed');
    requireNoRegression(region, failedChecks);
    await watchRoutersAndAlarms(context, region, baseline);
  }

  return reportChecks(context, region, [...smokeChecks, ...testAccountChecks]);
}

/** Returns the checks that count against the release. If the region was already failing, only those that passed can. */
function findRegressions(before: Checks, after: Checks): Checks {
  const wasHealthy = !hasFailure(before);
  return after.filter(({ name, verdict }) => {
    if (verdict === 'failed') return wasHealthy || hasPassed(before, name);
    // Skipping `create account` counts too, because most other checks depend on it, so the release would be untested.
    const isAccountCreationSkipped = name === 'create account' && verdict === 'skipped';
    return isAccountCreationSkipped && hasPassed(before, name);
  });
}

function requireNoRegression(region: string, regressions: Checks): void {
  if (regressions.length > 0)
    throw new BadRelease(`the smoke test failed in ${region}: ${regressions.map(checkText).join('; ')}`);
}

/** @throws BadRelease if an alarm fires, or if more log routers are unhealthy than in the baseline. */
async function watchRoutersAndAlarms(context: Context, region: string, baseline: Health): Promise<void> {
  // The routers publish the metric of the crash loop alarm, so they are checked both before and after the watch.
  await requireNoRouterRegression(context, region, baseline.unhealthyRouters);
  await watchAlarms(context, region, alarmsToWatch(baseline));
  await requireNoRouterRegression(context, region, baseline.unhealthyRouters);
}

/** Logs the passed and skipped checks, and returns a line for each problem. @throws Error if they are inconclusive. */
function reportChecks({ reporter }: Context, region: string, checks: Checks): readonly string[] {
  const problems = listProblems(checks);
  if (isInconclusive(checks)) throw new Error(`the smoke test could not finish in ${region}: ${problems.join('; ')}`);
  const passed = checks.filter(({ verdict }) => verdict === 'passed').map(({ name }) => name);
  reporter.log(`${region} passed: ${passed.join(', ') || 'no check'}`);
  const skipped = checks.filter(({ verdict }) => verdict === 'skipped').map(checkText);
  if (skipped.length > 0) reporter.log(`${region} skipped: ${skipped.join('; ')}`);
  return problems.map((problem) => `${region}: ${problem}`);
}
