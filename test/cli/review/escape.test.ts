/** Text from templates stays text in the review. */

import { expect, test } from '@jest/globals';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { escapeMarkdown } from '../../../cli/review/escape.ts';
import { reviewMarkdown } from '../../../cli/review/markdown.ts';
import { reviewChange } from '../../../cli/review/review.ts';
import { BASE, NO_SOURCES, sectionsOf } from './support/review-text.ts';

test.each([
  ['WEBHEAD_PROCESSES 2 -> 4, Rules[0], a < b & c', 'WEBHEAD_PROCESSES 2 -> 4, Rules[0], a < b & c'],
  ['run `a *b*` or `` c`d ``', 'run `a *b*` or `` c`d ``'],
  ['*a* _b_ ~c~ $d$ e | f', '\\*a\\* \\_b\\_ \\~c\\~ \\$d$ e \\| f'],
  ['# <b> &amp; [a](b) \\ `open', '\\# \\<b> \\&amp; [a\\](b) \\\\ \\`open'],
  ['on arn:aws:secretsmanager:*:1:secret:a.', 'on `arn:aws:secretsmanager:*:1:secret:a`.'],
])('%s is written as %s', (text, markdown) => expect(escapeMarkdown(text)).toBe(markdown));

test('a value cannot add a section, or end a code block or span', () => {
  const text = 'a\n```\n## Approved <b>';
  const review = reviewChange(BASE, compareStacks({ before: [], after: [] }), NO_SOURCES);
  const markdown = reviewMarkdown({
    ...review,
    others: [{ what: 'Alarm', where: 'prod', change: text }],
    settings: [{ of: 'webhead', setting: 'NAME', to: text, where: 'prod' }],
    connections: [{ change: 'added', from: 'a', to: 'b', port: '1', why: text, where: 'prod' }],
  });
  expect(sectionsOf(markdown)).toEqual({
    verdict: [expect.any(String)],
    'Instance settings': ['- webhead: NAME is new: ```` a ``` ## Approved <b> ```` (prod)'],
    'Network access': ['```diff', '+ a -> b, port 1: a ``` ## Approved <b> (prod)', '```'],
    'Also changed': ['- Alarm (prod): a \\`\\`\\` ## Approved \\<b>'],
  });
});
