/** The page test fixture: one box per test file and a fresh browser context per test. */

import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from '@jest/globals';
import type { Browser, BrowserContext, Locator, Page } from 'playwright-core';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { problemsIn, startBareBrowser } from '../../../tools/rigs/browser.ts';

export const PASSWORD = 'a long password';
export const STEP_MS = 60_000;
const START_TIMEOUT_MS = 90_000;

export interface OpenedPages {
  readonly accountsUrl: string;
  readonly mailUrl: string;
  readonly tokensUrl: string;
  readonly context: BrowserContext;
  readonly page: Page;
  /** Replaces the browser context. @param options `locale` is the browser's language. @default en-US */
  openAnew(options?: { readonly locale: string }): Promise<void>;
  /** The visible section. */
  shown(): Locator;
  /** Waits until the status line contains the text. */
  status(text: string): Promise<void>;
  /** Submits the visible sign-up form with a new address. */
  signUp(): Promise<void>;
}

export const newAddress = () => `${randomBytes(6).toString('hex')}@restmail.test`;

/** Call inside a `describe`. @param parameters returns the box's arguments when it starts. */
export function openPages(parameters: () => readonly string[]): OpenedPages {
  let box: TestBox;
  let browser: Browser;
  let context: BrowserContext;
  let page: Page;
  let problems: readonly string[];
  const open = async ({ locale } = { locale: 'en-US' }) => {
    context = await browser.newContext({ locale });
    problems = problemsIn(context);
    page = await context.newPage();
  };
  const close = async () => {
    expect(problems).toEqual([]);
    await context.close();
  };
  beforeAll(async () => {
    [box, browser] = await Promise.all([startBox({ parameters: parameters() }), startBareBrowser()]);
  }, START_TIMEOUT_MS);
  afterAll(async () => {
    await browser?.close();
    await box?.stop();
  }, STEP_MS);
  beforeEach(() => open());
  afterEach(close);
  const shown = () => page.locator('section:not([hidden])');
  return {
    get accountsUrl() {
      return box.accountsUrl;
    },
    get mailUrl() {
      return box.mailUrl;
    },
    get tokensUrl() {
      return box.tokensUrl;
    },
    get context() {
      return context;
    },
    get page() {
      return page;
    },
    openAnew: async (options) => {
      await close();
      await open(options);
    },
    shown,
    status: (text) => page.getByRole('status').filter({ hasText: text }).waitFor(),
    signUp: async () => {
      await shown().getByLabel('Email').fill(newAddress());
      await shown().getByLabel('New password', { exact: true }).fill(PASSWORD);
      await shown().getByLabel('New password again').fill(PASSWORD);
      await page.keyboard.press('Enter');
    },
  };
}
