/** Helpers that create an account, sign in to it in Firefox, and sync. */

import type { Page } from 'puppeteer-core';
import { createAccountsClient } from '../../app/client/client.ts';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { waitForEmails } from '../prove/services/mailbox.ts';
import { until } from '../waiting.ts';
import type { TestBox } from './box.ts';
import { startFirefox, type TestFirefox } from './firefox.ts';

/** Options for `until`. Each check makes Firefox work, so the checks are further apart than by default. */
export const FIREFOX_WAIT = { timeoutMs: 45_000, intervalMs: 200 };

interface User {
  readonly email: string;
  readonly password: string;
  /** Returns the code for two-step authentication. */
  readonly code?: () => string;
}

/** Creates an account and verifies its email. */
export async function signUp({ accountsUrl, mailUrl }: TestBox, { email, password }: User): Promise<void> {
  const client = createAccountsClient({ url: accountsUrl });
  const { uid } = await client.createAccount({ email, password });
  const [mail] = await waitForEmails(mailUrl, email, 1);
  const [, code = ''] = /[?&]code=([0-9a-f]{32})/.exec(JSON.stringify(mail)) ?? [];
  await client.verifyEmail({ uid, code });
}

/** Starts Firefox with a new profile and signs in. */
export async function startSyncingFirefox({ accountsUrl }: TestBox, person: User): Promise<TestFirefox> {
  const firefox = await startFirefox({ accountsUrl });
  await signIn(firefox, person).catch(async (error: unknown) => {
    await firefox.stop();
    throw error;
  });
  return firefox;
}

/** Waits until the form with this id is shown, fills its fields by name, and submits it. */
export async function submitForm(page: Page, id: string, fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, value] of Object.entries(fields))
    await page.locator(`#${id} [name=${name}]`).setVisibility('visible').fill(value);
  await page.locator(`#${id} button[type=submit]`).click();
}

/** Signs in or reauthenticates. */
export async function signIn(firefox: TestFirefox, { code, ...person }: User): Promise<void> {
  const page = await firefox.openSignIn();
  await submitForm(page, 'sign-in', person);
  if (code !== undefined) await submitForm(page, 'sign-in-code', { code: code() });
  await until('signed in', async () => SYNC_SCOPE in ((await firefox.signedInUser())?.scopedKeys ?? {}), FIREFOX_WAIT);
}

/**
 * Syncs until Firefox reports success. Right after sign-in, a sync may still be running, which Firefox reports as a
 * network error.
 */
export function syncs(firefox: TestFirefox): Promise<void> {
  return until(
    'synced',
    async () => {
      const { login, sync } = await firefox.sync();
      return login === 'success.login' && sync === 'success.sync';
    },
    FIREFOX_WAIT,
  );
}
