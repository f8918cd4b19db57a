/** Helpers that render a review of two sets of stacks and split it into sections. */

import type { AcceptedChanges } from '../../../../cli/guard/accepted.ts';
import { compareStacks } from '../../../../cli/guard/compare.ts';
import { reviewMarkdown } from '../../../../cli/review/markdown.ts';
import { reviewChange } from '../../../../cli/review/review.ts';
import type { SourceChanges } from '../../../../cli/review/sources.ts';
import type { AssembledStack } from '../../../../cli/topology/assembly.ts';

export const BASE = '453fd66f0a1b2c3d4e5f60718293a4b5c6d7e8f9';
export const ONE_FILE = { files: 1, packages: [] };
/** No application code changes. */
export const NO_SOURCES: SourceChanges = {
  programs: { files: 0, packages: [] },
  releases: { before: () => ({}), after: () => ({}) },
  isDeployPolicyChanged: false,
  isMysqlPolicyChanged: false,
  isLogSchemaChanged: false,
  operatorSettings: { before: {}, after: {} },
  lags: new Map(),
  recorded: new Map(),
  newlyRecorded: [],
  keepsContentHash: () => false,
};

/** Renders the review as Markdown. */
export function reviewText(
  before: readonly AssembledStack[],
  after: readonly AssembledStack[],
  sources = NO_SOURCES,
  accepted?: AcceptedChanges,
): string {
  return reviewMarkdown(reviewChange(BASE, compareStacks({ before, after }, accepted), sources));
}

/** Returns each section's lines by title. The text before the first section is under `verdict`. */
export function sectionsOf(text: string): Readonly<Record<string, readonly string[]>> {
  const [first = '', ...parts] = text.split('\n## ');
  const lines = (part: string) => part.split('\n').filter((line) => line !== '');
  return {
    verdict: lines(first).slice(1),
    ...Object.fromEntries(parts.map(lines).map(([title = '', ...own]) => [title, own])),
  };
}
