/** Real Firefox profiles sign in at one box, and sync through another that runs with `--accounts`. */

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { findPorts } from '../../../app/box/network/ports.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signIn, signUp, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(180_000);

interface Branch {
  setStringPref(name: string, value: string): void;
}
declare const Services: { prefs: Branch & { getDefaultBranch(root: string): Branch } };

const ANA = { email: 'ana@example.org', password: 'the first password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const LOGIN = { origin: 'https://tides.example', username: 'ana', password: 'high water' };
const PREFERENCE = 'services.sync.tokenServerURI';

(hasFirefox() ? describe : describe.skip)('a user of another accounts service', () => {
  const folder = tempDir();
  let accounts: TestBox;
  let server: TestBox;
  let parameters: string[];
  let first: TestFirefox;
  beforeAll(async () => {
    accounts = await startBox();
    const { tokens } = await findPorts({ tokens: 0 });
    parameters = ['--accounts', accounts.accountsUrl, '--token-port', String(tokens)];
    server = await startBox({ dataFolder: join(folder, 'data'), parameters });
    await signUp(accounts, ANA);
  });
  afterAll(async () => {
    await first?.stop();
    await Promise.all([accounts?.stop(), server?.stop()]);
  });

  const listUsers = async ({ dataFolder }: TestBox) =>
    JSON.parse((await piclIdp(['users', 'list', '--json', '--data', dataFolder])).stdout).users;

  /** Opens a new profile with `picl-idp firefox`, syncs, and checks that it has both items. */
  async function expectDataInNewProfile(user = ANA): Promise<void> {
    const firefox = await startFirefox({ accountsUrl: accounts.accountsUrl, foundBy: server.dataFolder });
    try {
      await signIn(firefox, user);
      await syncs(firefox);
      expect(await firefox.bookmarks()).toContainEqual(BOOKMARK);
      expect(await dataOf(firefox).passwords(LOGIN.origin)).toEqual([LOGIN.password]);
    } finally {
      await firefox.stop();
    }
  }

  test('is rejected until the operator runs the logged command, and then syncs two profiles', async () => {
    first = await startFirefox({ accountsUrl: accounts.accountsUrl, foundBy: server.dataFolder });
    await first.addBookmark(BOOKMARK);
    await dataOf(first).saveLogin(LOGIN);
    await signIn(first, ANA);
    const findCommand = () => /picl-idp (users allow [0-9a-f]{32} --data [^"]+)/.exec(server.logs())?.[1];
    await until(
      'rejected',
      async () => (await first.sync()).login !== 'success.login' && findCommand() !== undefined,
      FIREFOX_WAIT,
    );
    expect(await listUsers(server)).toEqual([]);
    await piclIdp((findCommand() ?? '').split(' '));
    await syncs(first);
    await expectDataInNewProfile();
    expect([(await listUsers(server)).length, await listUsers(accounts)]).toEqual([1, []]);
  });

  test('finds the data after a restart', async () => {
    await server.stop({ keepData: true });
    server = await startBox({ dataFolder: server.dataFolder, parameters });
    await expectDataInNewProfile();
  });

  test('finds the data after a backup and restore', async () => {
    const backup = join(folder, 'backup.tar.gz');
    const dataFolder = join(folder, 'restored');
    await piclIdp(['backup', backup, '--data', server.dataFolder]);
    await server.stop();
    await piclIdp(['restore', backup, '--data', dataFolder]);
    server = await startBox({ dataFolder, parameters });
    await expectDataInNewProfile();
  });

  test('resets the password, and uploads the data again with the new key', async () => {
    const { stdout } = await piclIdp(['accounts', 'reset-link', ANA.email, '--data', accounts.dataFolder]);
    const { token = '', code = '' } = Object.fromEntries(new URL(stdout).searchParams);
    const client = createAccountsClient({ url: accounts.accountsUrl });
    const user = { ...ANA, password: 'the second password' };
    const accountResetToken = await client.verifyForgotCode(token, code);
    await client.resetAccount({ accountResetToken, email: user.email, newPassword: user.password });
    expect(await first.checkSession()).toBe(false);
    await signIn(first, user);
    await syncs(first);
    await expectDataInNewProfile(user);
  });

  test('loses the preferences at sign-out, but keeps a default, as AutoConfig sets it', async () => {
    const setUp = (url: string) => {
      Services.prefs.setStringPref('identity.sync.tokenserver.uri', url);
      Services.prefs.getDefaultBranch('').setStringPref('services.sync.tokenServerURI', `${url}/`);
    };
    await first.run(setUp, server.tokensUrl);
    await first.signOut();
    await until(
      'the reset',
      async () => (await first.preference('identity.sync.tokenserver.uri')) !== server.tokensUrl,
      FIREFOX_WAIT,
    );
    await until(
      'the default',
      async () => (await first.preference(PREFERENCE)) === `${server.tokensUrl}/`,
      FIREFOX_WAIT,
    );
  });
});
