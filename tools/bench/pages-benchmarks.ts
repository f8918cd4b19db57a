/** Benchmarks of the sign-in page in a browser with an empty cache. */

import { existsSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { EXECUTABLE, startBrowser } from '../../test/support/browser.ts';
import { type Benchmark, median } from './benchmark.ts';
import { startServices } from './services.ts';
import type { Workbench } from './workbench.ts';

const ROUNDS = 15;
const missing = () => (existsSync(EXECUTABLE) ? [] : [`a browser: ${EXECUTABLE}`]);

/** The compressed transfer size of the page and its resources, including response headers. */
export const pagesSize: Benchmark = {
  name: 'pages.size',
  targetRatio: 60,
  lowerIsBetter: true,
  missing,
  run: async (bench) => {
    const [responses = []] = await measureColdLoads(bench, { rounds: 1, open: measureTransferSizes });
    const value = responses.reduce((sum, { bytes }) => sum + bytes, 0) / 1000;
    const details = responses.map(({ path, bytes }) => `${path}: ${(bytes / 1000).toFixed(1)} kB`);
    return { value, baseline: 1, ratio: value, unit: 'kB', details };
  },
};

/** The time from the first byte until the page's script has run and the first field has focus. */
export const pagesReady: Benchmark = {
  name: 'pages.ready',
  targetRatio: 150,
  lowerIsBetter: true,
  missing,
  run: async (bench) => {
    const times = await measureColdLoads(bench, { rounds: bench.rounds(ROUNDS), open: measureReadyMs });
    const value = median(times);
    const details = [`slowest of ${times.length}: ${Math.max(...times).toFixed(1)} ms`];
    return { value, baseline: 1, ratio: value, unit: 'ms', details };
  },
};

/** Opens the page `rounds` times, each in a fresh browser context. @returns each round's measurement */
async function measureColdLoads<Sample>(
  bench: Workbench,
  { rounds, open }: { readonly rounds: number; readonly open: (page: Page, url: string) => Promise<Sample> },
): Promise<Sample[]> {
  const services = await bench.shared(startServices);
  const browser = await bench.shared(openBrowser);
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const context = await browser.newContext();
    samples.push(await open(await context.newPage(), `${services.url('webhead')}/pages/`));
    await context.close();
  }
  return samples;
}

async function openBrowser(bench: Workbench): Promise<Browser> {
  // The benchmark handles signals itself and closes the browser.
  const browser = await startBrowser({ handleSIGINT: false, handleSIGTERM: false, handleSIGHUP: false });
  bench.addCleanup(() => browser.close());
  return browser;
}

async function measureTransferSizes(page: Page, url: string): Promise<readonly { path: string; bytes: number }[]> {
  const sizes: Promise<{ path: string; bytes: number }>[] = [];
  page.on('requestfinished', (request) => {
    const { pathname } = new URL(request.url());
    const pendingSize = request.sizes();
    sizes.push(
      pendingSize.then((size) => ({ path: pathname, bytes: size.responseHeadersSize + size.responseBodySize })),
    );
  });
  await page.goto(url, { waitUntil: 'networkidle' });
  // A resource that is used twice is transferred only once.
  return (await Promise.all(sizes)).filter(({ bytes }) => bytes > 0);
}

async function measureReadyMs(page: Page, url: string): Promise<number> {
  await page.goto(url);
  if (!(await page.locator('#sign-in [name=email]').evaluate((field) => field === document.activeElement)))
    throw new Error('the first field does not have focus');
  // Module scripts run before DOMContentLoaded.
  return page.evaluate(() => {
    const [navigation] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
    return navigation === undefined ? Number.NaN : navigation.domContentLoadedEventStart - navigation.responseStart;
  });
}
