/** `npm run review`: describes the effect of an infrastructure change on AWS, for the reviewer. */

import { Command } from 'commander';
import { BaseRefused } from './guard/base.ts';
import { compareWithCommit } from './guard/compare.ts';
import { SynthesisFailed } from './project/app.ts';
import { isEntryPoint } from './project/entry-point.ts';
import { printedWarnings } from './project/warnings.ts';
import { reviewMarkdown } from './review/markdown.ts';
import { reviewChange } from './review/review.ts';
import { readSourceChanges } from './review/sources.ts';

const EXIT_NOT_COMPARED = 2;

export const program = new Command('picl-idp review')
  .description(
    'Describes the effect of the changes since a base commit, as Markdown: changes that AWS rejects, data loss, replaced instances, settings, permissions, cost and deploy steps. Does not call AWS. Exits with code 0 regardless of the findings, or 2 if the comparison could not run.',
  )
  .argument('[base]', 'the commit to compare with (default: the merge base with main)')
  .option('--json', 'print JSON', false)
  .showHelpAfterError('(run picl-idp review --help for usage)')
  .action((base: string | undefined, { json }: { json: boolean }) => {
    try {
      process.stdout.write(review(base, json));
    } catch (error) {
      if (!(error instanceof BaseRefused || error instanceof SynthesisFailed)) throw error;
      // `npm run guard` uses the same error messages, but takes the base commit as the `--base` option.
      console.error(`review: ${error.message.replace(/^--base/, 'base')}`);
      process.exitCode = EXIT_NOT_COMPARED;
    }
  });
if (isEntryPoint(import.meta.filename)) await program.parseAsync();

function review(baseRef: string | undefined, json: boolean): string {
  const { base, snapshots, comparison } = compareWithCommit(baseRef, process.cwd());
  const report = reviewChange(base, comparison, readSourceChanges(base, snapshots.operatorSettings, process.cwd()));
  // A pull request's comment shows only stdout.
  const warnings = printedWarnings();
  return json ? `${JSON.stringify({ ...report, warnings }, null, 1)}\n` : reviewMarkdown(report, warnings);
}
