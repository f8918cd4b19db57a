/** Tests the pages of a closed server without email, in a real browser. */

import { describe, expect, test } from '@jest/globals';
import axe from 'axe-core';
import { accountsCommand } from '../../../app/cli/accounts/command.ts';
import { hasBrowser } from '../../../tools/rigs/browser.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { findViolations } from './accessibility-cases.ts';
import { openPages, PASSWORD, STEP_MS } from './opened-pages.ts';

(hasBrowser() ? describe : describe.skip)('a closed server without email', () => {
  const data = ['--data', tempDir()];
  const on = openPages(() => [...data, '--no-mail', '--allow', 'bo@example.org']);
  const accounts = async (...args: string[]) =>
    (await runInProcess([accountsCommand()], ['accounts', ...args, ...data])).stdout;
  const submit = async (url: string, fields: Readonly<Record<string, string>>) => {
    await on.page.goto(url);
    for (const [name, value] of Object.entries(fields)) await on.page.locator(`[name=${name}]:visible`).fill(value);
    await on.page.locator('[type=submit]:visible').click();
  };
  const newPassword = { newPassword: PASSWORD, again: PASSWORD };

  test(
    'turns a stranger away, and admits an invited user',
    async () => {
      const email = 'ana@example.org';
      await submit(`${on.accountsUrl}/signup?action=signup`, { email, ...newPassword });
      await on.status('Ask its operator for an invitation');
      await on.context.addInitScript({ content: axe.source });
      await on.page.goto(`${(await accounts('invite', email)).trim()}.`);
      await on.page.reload();
      await on.page.locator('#invited').waitFor();
      expect(on.page.url()).not.toContain('code=');
      await submit(on.page.url(), newPassword);
      await on.status('password is set');
      expect(await findViolations(on)).toEqual([]);
      await on.page.getByRole('link', { name: 'Connect a device' }).waitFor();
      const next = await on.page.getByRole('link', { name: 'Your account' }).getAttribute('href');
      await submit(on.accountsUrl + next, { email, password: PASSWORD });
      await on.page.getByRole('link', { name: 'Connect a device' }).click();
      await on.page.getByRole('heading', { name: 'Which device do you want to connect?' }).waitFor();
    },
    STEP_MS,
  );

  test(
    'refers users to the operator for activation and resets',
    async () => {
      await submit(`${on.accountsUrl}/signup?action=signup`, { email: 'bo@example.org', ...newPassword });
      await on.page.getByText('Ask its operator to activate').waitFor();
      expect(await on.page.locator('#resend').isVisible()).toBe(false);
      await accounts('verify', 'bo@example.org');
      await on.page.getByText('Connected devices').waitFor();
      await on.page.goto(`${on.accountsUrl}/pages/reset_password`);
      await on.page.getByText('Ask its operator for a reset link').waitFor();
      expect(await on.page.locator('#forgot').isVisible()).toBe(false);
    },
    STEP_MS,
  );
});

(hasBrowser() ? describe : describe.skip)('a server for invited users only', () => {
  const on = openPages(() => ['--sign-up', 'closed']);

  test('does not offer to create an account, even if the link asks for that', async () => {
    await on.page.goto(`${on.accountsUrl}/signup?action=signup`);
    await on.shown().getByText('Ask the operator of this server for an invitation').waitFor();
    expect(await on.page.getByRole('button', { name: 'Create an account' }).count()).toBe(0);
  });
});
