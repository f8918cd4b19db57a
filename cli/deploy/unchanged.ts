/** Ends a deploy or rollback that has nothing to change, and reports whether the environment is healthy. */

import { servingRegionsIn } from '../plan/plan.ts';
import { isInconclusive, listProblems } from '../smoke-test/checks.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { Context, Outcome } from './context.ts';
import { findRouterFailures } from './log-routers.ts';
import { isSelectedForSmokeTest, repeatSmokeTest } from './repeat-smoke-test.ts';

/**
 * Smoke-tests the environment, because up-to-date templates do not show that it works. `--plan` skips the test.
 * @param summary says why nothing was changed. The result of the test is appended to it.
 */
export async function reportUnchanged(
  context: Context,
  { deployed }: { readonly deployed: readonly AssembledStack[] },
  summary: string,
): Promise<Outcome> {
  const selectedRegions = servingRegionsIn(deployed).filter((region) => isSelectedForSmokeTest(context, region));
  const regionsToTest = context.options.plan ? [] : selectedRegions;
  const failures: string[] = [];
  // An inconclusive test is no failure of the service, so it becomes a note for the operator.
  const notes: string[] = [];
  for (const region of regionsToTest) {
    const checks = await context.reporter.step(`smoke-test ${region}`, () => repeatSmokeTest(context, region));
    for (const problem of listProblems(checks)) {
      if (isInconclusive(checks)) notes.push(`repeat the smoke test, which could not finish in ${region}: ${problem}`);
      else failures.push(`${region}: ${problem}`);
    }
    failures.push(...(await findRouterFailures(context, region)));
  }

  if (failures.length > 0)
    return { outcome: 'unchanged', summary: `${summary}. It is not healthy`, cause: failures.join('; '), notes };
  const isTested = regionsToTest.length > 0 && notes.length === 0;
  const verdict = isTested ? `It passed the smoke test in ${regionsToTest.join(', ')}` : 'Its health was not tested';
  return { outcome: 'unchanged', summary: `${summary}. ${verdict}`, notes };
}
