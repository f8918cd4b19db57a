/** Launches the system's Chromium for browser tests. */

import { existsSync } from 'node:fs';
import { type Browser, type BrowserContext, chromium, type LaunchOptions } from 'playwright-core';

export const EXECUTABLE = '/usr/bin/chromium';
/** The same engine without the browser UI, which costs four times as much as rendering the pages. */
const HEADLESS_SHELL = '/usr/bin/chromium-headless-shell';

/** Returns whether Chromium is installed. If not, it prints a warning, or throws in CI. */
export function hasBrowser(): boolean {
  if (existsSync(EXECUTABLE)) return true;
  if (process.env['CI'] === 'true') throw new Error(`no ${EXECUTABLE}: tools/install-test-packages.sh installs it`);
  process.stderr.write(
    `\n*** SKIPPED: browser tests, because ${EXECUTABLE} is missing; tools/install-test-packages.sh installs it ***\n\n`,
  );
  return false;
}

export function startBrowser(options: LaunchOptions = {}): Promise<Browser> {
  const args = ['--no-sandbox', '--disable-dev-shm-usage'];
  return chromium.launch({ executablePath: EXECUTABLE, args, ...options });
}

/** @returns a live list of the uncaught errors and CSP violations in the context's pages. */
export function problemsIn(context: BrowserContext): readonly string[] {
  const problems: string[] = [];
  context.on('weberror', (event) => problems.push(event.error().message));
  context.on('console', (line) => {
    if (line.type() === 'error' && /Content Security Policy|Uncaught/.test(line.text())) problems.push(line.text());
  });
  return problems;
}

/** Prefers the headless shell, for tests that open many pages and need no browser UI. */
export function startBareBrowser(): Promise<Browser> {
  return startBrowser(existsSync(HEADLESS_SHELL) ? { executablePath: HEADLESS_SHELL } : {});
}
