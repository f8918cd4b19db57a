/**
 * `npm run guard`: the CI check for infrastructure changes. It fails if a change would lose data or if AWS would reject
 * the change.
 */

import { Command } from 'commander';
import { ACCEPTED_FILE } from './guard/accepted.ts';
import { BaseRefused, findEarlierBases, readBaseSnapshots, requireUpToDate } from './guard/base.ts';
import { compareWithCommit, compareWithSnapshots, withReleaseRefusals } from './guard/compare.ts';
import { reportLines } from './guard/report.ts';
import { flaggedNames, isPassing, judge } from './guard/verdict.ts';
import { releasesAt, releasesInWorkingTree, twoNodeSupportOf } from './plan/releases.ts';
import { isEntryPoint } from './project/entry-point.ts';
import { SynthesisFailed } from './project/report-errors.ts';

const EXIT_REFUSED = 1;
const EXIT_NOT_COMPARED = 2;

interface Options {
  readonly base?: string;
  readonly accept: readonly string[];
  readonly json: boolean;
}

export const program = new Command('picl-idp guard')
  .description(
    "Compares the working tree's templates with the snapshots of a base commit. Exit codes: 0 safe to deploy, 1 data would be lost or the change is rejected, 2 the comparison could not run. `npx picl-idp review` gives the full report.",
  )
  .option(
    '--base <commit>',
    'the commit to compare with (default: the merge base with main, and unpushed commits of main)',
  )
  .option(
    '--accept <resources...>',
    `findings to accept because the loss is intended or you deploy in the required order: STACK/LOGICAL-ID or STACK. For CI, use ${ACCEPTED_FILE}`,
    [],
  )
  .option('--json', 'print JSON', false)
  .showHelpAfterError('(run picl-idp guard --help for usage)')
  .action((options: Options) => {
    try {
      process.exitCode = guard(options);
    } catch (error) {
      if (!(error instanceof BaseRefused || error instanceof SynthesisFailed)) throw error;
      console.error(`guard: ${error.message}`);
      process.exitCode = EXIT_NOT_COMPARED;
    }
  });
if (isEntryPoint(import.meta.filename)) await program.parseAsync();

function guard({ base: baseRef, accept, json }: Options): number {
  const folder = process.cwd();
  const newest = compareWithCommit(baseRef, folder);
  const { after, accepted } = newest.comparison;
  const earlierBases = baseRef === undefined ? findEarlierBases(newest.base, folder) : [];
  const earlier = earlierBases.map((base) =>
    compareWithSnapshots({ base, snapshots: readBaseSnapshots(base, folder) }, after, folder),
  );
  const compared = [newest, ...earlier].map(({ base, comparison }) => {
    const support = twoNodeSupportOf({ before: releasesAt(base, folder), after: releasesInWorkingTree(folder) });
    return { base, comparison: withReleaseRefusals(comparison, support) };
  });
  const flaggedResources = new Set(compared.flatMap(({ comparison }) => flaggedNames(comparison)));
  const unmatchedAccepts = accept.filter((resource) => !flaggedResources.has(resource));
  if (unmatchedAccepts.length > 0) {
    console.error(
      `guard: --accept: got ${unmatchedAccepts.join(', ')}, allowed: a resource or stack that the guard rejects`,
    );
    return EXIT_NOT_COMPARED;
  }
  for (const name of accepted.resources.filter((resource) => !flaggedResources.has(resource)))
    console.error(`guard: warning: ${ACCEPTED_FILE} accepts ${name}, which the guard does not reject`);
  const failing = compared.find(({ comparison }) => !isPassing(judge(comparison, accept)));
  if (failing === undefined && baseRef === undefined) requireUpToDate(folder);
  const { base, comparison } = failing ?? compared[0] ?? newest;
  if (base !== newest.base)
    console.error(
      `guard: ${base.slice(0, 12)} may still be deployed, since later commits are not on origin/main. If it is not, pass the deployed commit with --base.`,
    );
  const verdict = { base, ...judge(comparison, accept) };
  console.log(json ? JSON.stringify(verdict, null, 1) : reportLines(verdict).join('\n'));
  return isPassing(verdict) ? 0 : EXIT_REFUSED;
}
