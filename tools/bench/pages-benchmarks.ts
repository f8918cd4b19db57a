/** Benchmarks of the sign-in page in a browser with an empty cache. */

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { EXECUTABLE, startBrowser } from '../rigs/browser.ts';
import { type Benchmark, compareWithBaseline } from './benchmark.ts';
import { startServices } from './services.ts';
import type { Workbench } from './workbench.ts';

const BARE_PAGE = `<!doctype html><link rel="icon" href="data:,"><form id="sign-in"><input name="email"></form>
<script>document.forms[0].email.focus()</script>`;
const missing = () => (existsSync(EXECUTABLE) ? [] : [`a browser: ${EXECUTABLE}`]);

/** The compressed transfer size of the page and its resources, including response headers. */
export const pagesSize: Benchmark = {
  name: 'pages.size',
  targetRatio: 60,
  lowerIsBetter: true,
  missing,
  run: async (bench) => {
    const responses = await measureColdLoad(bench, measureTransferSizes);
    const value = responses.reduce((sum, { bytes }) => sum + bytes, 0) / 1000;
    const details = responses.map(({ path, bytes }) => `${path}: ${(bytes / 1000).toFixed(1)} kB`);
    return { value, baseline: 1, ratio: value, unit: 'kB', details };
  },
};

/**
 * The time from the first byte until the first field has focus, against a page with one field and no resources.
 *
 * Profile: of the time beyond the baseline's, about half goes to fetching our script and style sheet, and the rest to
 * running the script.
 */
export const pagesReady: Benchmark = {
  name: 'pages.ready',
  targetRatio: 1.5,
  lowerIsBetter: true,
  missing,
  run: async (bench) => {
    const bareUrl = await serveBarePage(bench);
    const result = await compareWithBaseline(bench, {
      measureBaseline: () => measureColdLoad(bench, (page) => measureReadyMs(page, bareUrl)),
      measure: () => measureColdLoad(bench, measureReadyMs),
    });
    return { ...result, unit: 'ms' };
  },
};

/** Serves a page that shows the browser's own share of the time. @returns its URL */
async function serveBarePage(bench: Workbench): Promise<string> {
  const server = createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end(BARE_PAGE));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  bench.addCleanup(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Runs one measurement in a fresh browser context. */
async function measureColdLoad<Sample>(
  bench: Workbench,
  open: (page: Page, url: string) => Promise<Sample>,
): Promise<Sample> {
  const services = await bench.shared(startServices);
  await using context = await (await bench.shared(openBrowser)).newContext();
  return await open(await context.newPage(), `${services.url('webhead')}/pages/`);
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
