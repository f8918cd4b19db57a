/** The load test report's HTML, as it reads without scripts. */

import { expect, test } from '@jest/globals';
import { renderReport } from '../../../tools/loadtest/report/render.ts';
import { emptyResult, lostZoneResult, withMarkup } from './report-fixture.ts';

/** The page's text, with one space between elements. */
function textOf(page: string): string {
  const main = page.slice(page.indexOf('<main'), page.indexOf('</main>'));
  return main.replace(/<[^>]*>/g, ' ').replace(/\s+/g, ' ');
}

test('shows the verdict, the judged criteria, the other criteria and the measurements, in that order', () => {
  const text = textOf(renderReport([lostZoneResult()]));
  const expected = [
    '✕ fail at scale 0.01 8 passed, 1 failed',
    'Started 2026-03-02 10:15 UTC Commit 0123456789 ',
    '10. Lost zone errors for 20 s, 1.3 % at most 60 s, 1 % ✕ fail 1.3 % of requests failed',
    '2. Idle connections 10,000 idle connections end at the load balancer',
    'Fault lose-zone us-east-1b from 180 s to 300 s',
    'status poll 7,500 25 110 0 4 6.8 10.4 36',
    'certificate sign: timeout 11',
    'webhead 0.142 14.2 11 × c7g.large 3 to 9 too few keysigner 0.007 0.7 3 × c7g.medium 3 to 6 mail sink 0.002 – – –',
    'us-east-1 → us-west-2 300 71 121 185 639',
    'HAProxy 750 0.8 1.36 2.08 7.2',
    '$4,480 a month at 900 requests a second: $980 over the budget of $3,500.',
    'i-0abc AMD EPYC 7R13 212 1,380',
  ];
  for (const part of expected) expect(text).toContain(part);
  expect(expected.toSorted((a, b) => text.indexOf(a) - text.indexOf(b))).toEqual(expected);
});

test("compares two runs row by row, with run B's change and a dash where a run has no value", () => {
  const text = textOf(renderReport([lostZoneResult(), { ...lostZoneResult({ slowdown: 1.5 }), hop: null }]));
  expect(text).toContain('status poll 7,500 25 110 0 4 6.8 10.4 36 7,500 25 110 0 6 +50% 10.2 +50% 15.6 +50% 54 +50%');
  expect(text).toContain('HAProxy 750 0.8 1.36 2.08 7.2 – – – – –');
});

test('marks the criteria cells in which run B differs', () => {
  const first = lostZoneResult();
  const criteria = first.criteria.map((row) => (row.id === 4 ? { ...row, measured: '0.1/s' } : row));
  expect(renderReport([first, { ...first, criteria }]).match(/(?<= differs" ).*?(?=<)/g)).toEqual([
    'data-label="Run B: Measured">0.1/s',
  ]);
});

test('shows every step when names repeat, and the reason of an invalid step without requests', () => {
  const step = { name: 'burst', startsAt: 0, seconds: 10, invalidReason: null, requests: [] };
  const steps = [step, { ...step, startsAt: 10, invalidReason: '40 scenarios were dropped' }];
  expect(textOf(renderReport([{ ...emptyResult(), steps }]))).toContain(
    'burst 10 s from 0 s No request completed. burst 10 s from 10 s ! invalid 40 scenarios were dropped',
  );
});

test('has a sentence instead of a table for each section without data', () => {
  const page = renderReport([emptyResult()]);
  expect(page).not.toContain('<table');
  expect(textOf(page)).toContain('Over time No timeline was recorded. Requests by step No step ran.');
});

test('escapes every string, in the HTML and in the embedded data', () => {
  const page = renderReport([withMarkup(lostZoneResult())]);
  expect(page).not.toContain('<injected');
  expect(page.match(/<\/script/g)).toHaveLength(2);
});

test.each([0, 3])('rejects %i results', (length) => {
  expect(() => renderReport(Array.from({ length }, emptyResult))).toThrow(
    `a report shows 1 or 2 results, but got ${length}`,
  );
});
