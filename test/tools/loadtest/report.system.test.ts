/** The load test report in Chromium, opened from a file. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import axe, { type AxeResults } from 'axe-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { renderReport } from '../../../tools/loadtest/report/render.ts';
import type { LoadTestResult } from '../../../tools/loadtest/result.ts';
import { hasBrowser, startBareBrowser } from '../../../tools/rigs/browser.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { emptyResult, lostZoneResult, MARKUP, withMarkup } from './report-fixture.ts';

(hasBrowser() ? describe : describe.skip)('the load test report', () => {
  let browser: Browser;
  let folder: string;
  /** Console messages, uncaught errors, and requests for anything but the page itself. */
  const problems: string[] = [];

  beforeAll(async () => {
    folder = tempDir();
    browser = await startBareBrowser();
  });
  afterEach(async () => {
    for (const context of browser.contexts()) await context.close();
    expect(problems.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
  });

  async function open(results: readonly LoadTestResult[], options: BrowserContextOptions = {}): Promise<Page> {
    const file = join(folder, 'report.html');
    const url = pathToFileURL(file).href;
    writeFileSync(file, renderReport(results));
    const page = await browser.newPage({ viewport: { width: 1200, height: 2000 }, ...options });
    page.on('console', (message) => problems.push(message.text()));
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('request', (request) => request.url() !== url && problems.push(request.url()));
    await page.goto(url);
    return page;
  }

  /** For each plot, the topmost pixel row that has the color of its first line; -1 if the line is not drawn. */
  function lineTops(page: Page): Promise<number[]> {
    return page.locator('.uplot').evaluateAll((plots) =>
      plots.map((plot) => {
        const canvas = plot.querySelector('canvas') as HTMLCanvasElement;
        const marker = plot.querySelectorAll('.u-marker').item(1);
        const color = getComputedStyle(marker).borderTopColor.match(/\d+/g)?.map(Number) ?? [];
        // The labels above row 34 can have a line's color.
        const { data = [] } = canvas.getContext('2d')?.getImageData(0, 34, canvas.width, canvas.height) ?? {};
        for (let i = 0; i < data.length; i += 4)
          if ((data[i + 3] ?? 0) > 200 && color.every((value, c) => Math.abs((data[i + c] ?? 0) - value) < 4))
            return Math.floor(i / 4 / canvas.width);
        return -1;
      }),
    );
  }

  async function violations(page: Page): Promise<string[]> {
    await page.evaluate(axe.source);
    const results = await page.evaluate<AxeResults>(`axe.run({ resultTypes: ['violations'] })`);
    return results.violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
  }

  /** Fewer table rows, since axe's time grows with the number of cells. */
  const shortened = (result: LoadTestResult): LoadTestResult => ({
    ...result,
    criteria: result.criteria.slice(8, 11),
    steps: result.steps
      .slice(1)
      .map((step) => ({ ...step, invalidReason: 'late', requests: step.requests.slice(0, 1) })),
  });

  test('draws two runs side by side, with the same scales and one cursor', async () => {
    const page = await open([lostZoneResult(), lostZoneResult({ slowdown: 10 })]);
    const [left, right] = await Promise.all([0, 3].map((i) => page.locator('.uplot').nth(i).boundingBox()));
    expect(right?.y).toBe(left?.y);
    expect(right?.x).toBeGreaterThan((left?.x ?? 0) + (left?.width ?? 0));
    expect((await lineTops(page)).map((top) => top >= 0)).toEqual([true, true, true, true, true, true]);

    await page.locator('.u-over').first().hover();
    const times = () => page.locator('.u-series:first-child .u-value').allTextContents();
    await page.locator('.u-value', { hasText: '3:00' }).nth(5).waitFor();
    expect(await times()).toEqual(['3:00', '3:00', '3:00', '3:00', '3:00', '3:00']);

    await page.getByLabel('Requests').selectOption('login');
    const labels = await page.locator('.plots').first().locator('.u-label').allTextContents();
    expect(labels).toEqual(['time', 'login', 'time', 'p50', 'p95', 'p99', 'time', 'login']);
    const [rateA, latencyA = 0, , rateB, latencyB = 0] = await lineTops(page);
    expect(rateB).toBe(rateA);
    // With a scale for each run, the slower run's line would be about as high as the other.
    expect(latencyA - latencyB).toBeGreaterThan(20);
  });

  test('draws a timeline of one point, beside a run without any', async () => {
    const page = await open([lostZoneResult({ points: 1 }), emptyResult()]);
    expect((await lineTops(page)).map((top) => top >= 0)).toEqual([true, true, true, false, false, false]);
  });

  test('shows markup in a result as text, under a policy that allows no source', async () => {
    const page = await open([withMarkup(lostZoneResult())]);
    expect(await page.locator('injected').count()).toBe(0);
    expect(await page.locator('.u-label').allTextContents()).toContain(`status poll${MARKUP}`);
    expect(await page.locator('.errors tbody th').allTextContents()).toContain(
      `certificate sign${MARKUP}: timeout${MARKUP}`,
    );
    expect(await page.locator('meta[http-equiv=Content-Security-Policy]').getAttribute('content')).toMatch(
      /^default-src 'none'; script-src 'sha256-\S+'; style-src 'sha256-\S+'; base-uri 'none'; form-action 'none'$/,
    );
  });

  test('has no axe violations, in light mode with two runs and in dark mode on a phone', async () => {
    const first = shortened(lostZoneResult());
    const second = shortened(lostZoneResult({ slowdown: 2 }));
    expect(await violations(await open([first, { ...second, verdict: 'pass' }]))).toEqual([]);
    const phone = await open([first], { colorScheme: 'dark', viewport: { width: 320, height: 800 } });
    expect(await violations(phone)).toEqual([]);
    expect(await phone.evaluate('document.documentElement.scrollWidth')).toBe(320);
  });
});
