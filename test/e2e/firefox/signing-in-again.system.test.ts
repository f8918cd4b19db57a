/** A desktop that signs in again is a device once, with its name, and receives a tab. */

import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { signUp, startSyncingFirefox, submitForm, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { fixedPorts } from '../../support/ports.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { deliverTab } from './send-tab.ts';

const FIREFOX_ID = '5882386c6d801776';

declare const Services: { prefs: { setStringPref(name: string, value: string): void } };

(hasFirefox() ? test : test.skip)(
  'a desktop is listed once and receives a tab after each kind of sign-out, and while its old device still exists',
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const root = tempDir();
    const { options: parameters } = await fixedPorts();
    let box = await startBox({ dataFolder: join(root, 'data'), parameters });
    cleanup.defer(async () => void (await box.stop()));
    const client = createAccountsClient({ url: box.accountsUrl });
    const ana = { email: 'ana@example.org', password: 'the first password' };
    await signUp(box, ana);
    const operate = async (...words: readonly string[]) => {
      const { code, stdout, stderr } = await piclIdp([...words, '--data', box.dataFolder]);
      if (code !== 0) throw new Error(stderr);
      return stdout;
    };
    const open = async (name: string) => {
      const firefox = cleanup.adopt(await startSyncingFirefox(box, ana), ({ stop }) => stop());
      await firefox.run(
        (value) => Services.prefs.setStringPref('identity.fxaccounts.account.device.name', value),
        name,
      );
      await syncs(firefox);
      return firefox;
    };
    const desk = await open('Desk');
    const laptop = await open('Laptop');
    const withSession = async <Result>(action: (sessionToken: string) => Promise<Result>) =>
      action((await client.login(ana)).sessionToken);

    /** The settings have no button for this, but a sign-in page that Firefox opened earlier may still be open. */
    const openWhileSignedIn = async ({ browser }: TestFirefox) => {
      const page = await browser.newPage();
      const query = { context: 'oauth_webchannel_v1', client_id: FIREFOX_ID, code_challenge: 'unused' };
      await page.goto(`${box.accountsUrl}/?${new URLSearchParams(query)}`);
      return page;
    };
    const signInAgain = async (firefox: TestFirefox, { isSignedOut }: { isSignedOut: boolean }) => {
      if (isSignedOut) expect(await firefox.checkSession()).toBe(false);
      const page = await (isSignedOut ? firefox.openSignIn() : openWhileSignedIn(firefox));
      await submitForm(page, 'sign-in', ana);
      await page.locator('#status::-p-text(Firefox is signed in)').wait();
      await page.close();
      await syncs(firefox);
    };
    const signOuts = {
      'nothing, so the old devices exist': async () => undefined,
      'a password change': async () => {
        await client.changePassword({ ...ana, oldPassword: ana.password, newPassword: 'the second password' });
        ana.password = 'the second password';
      },
      'a reset': async () => {
        const link = new URL((await operate('accounts', 'reset-link', ana.email)).trim()).searchParams;
        const reset = await client.startReset(link.get('token') ?? '', link.get('code') ?? '');
        await client.resetAccount({ ...reset, email: ana.email, newPassword: ana.password });
      },
      'a sign-out on the account page': () => withSession(client.endOtherClients),
      'a lock': async () => {
        await operate('accounts', 'lock', ana.email);
        await operate('accounts', 'unlock', ana.email);
      },
      'a restore': async () => {
        const backup = join(root, 'backup.tar.gz');
        await operate('backup', backup);
        await box.stop();
        await operate('restore', backup);
        box = await startBox({ dataFolder: box.dataFolder, parameters });
      },
    };

    for (const [cause, signOut] of Object.entries(signOuts)) {
      await signOut();
      for (const firefox of [desk, laptop]) await signInAgain(firefox, { isSignedOut: !cause.startsWith('nothing') });
      const names = (await withSession(client.devices)).map(({ name }) => name);
      expect([cause, names.sort()]).toEqual([cause, ['Desk', 'Laptop']]);
      await deliverTab(desk, laptop, `${box.mailUrl}/?${new URLSearchParams({ cause })}`);
    }
  },
  600_000,
);
