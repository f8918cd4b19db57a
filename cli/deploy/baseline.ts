/** Finds the health that each region had before a deploy, also when that deploy is resumed. */

import { servingRegionsIn } from '../plan/plan.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { syncNodesIn } from '../topology/stores.ts';
import { withoutFailoverAlarms } from './alarms.ts';
import type { Context } from './context.ts';
import { fingerprintOf, haveSameRelease } from './fingerprint.ts';
import { type Health, readHealth } from './health.ts';
import { type Archive, isReplacingRelease, type Rollout } from './record.ts';
import { isSelectedForSmokeTest } from './repeat-smoke-test.ts';
import type { Survey } from './survey.ts';

/** Covers the regions that serve already, and that the deploy will test. */
export async function readBaselines(context: Context, survey: Survey): Promise<Rollout['baseline']> {
  const { planInput, steps, deployed } = survey;
  const baseline: Record<string, Health> = {};
  for (const region of planInput.isFirstDeploy ? [] : servingRegionsIn(deployed)) {
    const hasVerifyStep = steps.some(({ action }) => action.kind === 'verify' && action.region === region);
    if (!hasVerifyStep || !isSelectedForSmokeTest(context, region)) continue;
    const health = await findBaseline(context, survey, region);
    if (health !== undefined) baseline[region] = health;
  }
  return syncNodesIn(deployed).length > 1 ? withoutFailoverAlarms(baseline) : baseline;
}

/**
 * Returns the health that a region is compared with after the deploy. Usually that is its health now. If an unfinished
 * deploy has already changed the region, measuring again would make that deploy's failures look like old ones.
 */
async function findBaseline(context: Context, survey: Survey, region: string): Promise<Health | undefined> {
  const { record, sources, planInput, deployed } = survey;
  const unfinished = record.value.rollout;
  const recorded = unfinished?.baseline[region];
  // A region that still runs the rollback target has not received the unfinished release, so it can be measured again.
  if (recorded === undefined || runsRelease(region, deployed, unfinished?.from)) {
    // A deploy that changes no stack cannot cause a regression, so it needs no baseline.
    return planInput.changed.length > 0 ? readHealth(context, region) : undefined;
  }

  const isRerun = unfinished?.release === fingerprintOf(sources.stacks);
  if (isRerun) return recorded;

  // This is a different release, such as a fix. It must be as healthy as the one that a rollback would restore.
  const healthNow = await readHealth(context, region);
  // If the unfinished deploy has kept the release, a rollback would restore the one that runs now.
  if (!isReplacingRelease(unfinished)) return healthNow;
  // Otherwise it would restore the one that ran when the baseline was recorded.
  return {
    checks: recorded.checks,
    unhealthyRouters: recorded.unhealthyRouters,
    // Alarms take minutes to clear, so those that the unfinished release has set off must not count against the fix.
    quietAlarms: healthNow.quietAlarms,
  };
}

/** Whether a region's deployed stacks are those of an archived release. */
export function runsRelease(
  region: string,
  deployed: readonly AssembledStack[],
  release: Archive | undefined,
): boolean {
  if (release === undefined) return false;
  const isInRegion = (stack: AssembledStack) => stack.region === region;
  return haveSameRelease(release.stacks.filter(isInRegion), deployed.filter(isInRegion));
}
