/** An empty box replaces the Sync server of a running Firefox, whose URLs have the paths of the Python server. */

import { describe, expect, jest, test } from '@jest/globals';
import { startBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox } from '../../../tools/rigs/firefox.ts';
import { signIn, signUp, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { fixedPorts } from '../../support/ports.ts';

jest.setTimeout(240_000);

const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const LOGIN = { origin: 'https://tides.example', username: 'ana', password: 'high water' };

(hasFirefox() ? describe : describe.skip)('a Firefox that requests /token/1.0/sync/1.5 and /storage/1.5', () => {
  test('stays signed in when the server is replaced, and uploads its data again', async () => {
    await using cleanup = new AsyncDisposableStack();
    const stopLater = <Part extends { stop(): Promise<unknown> }>(part: Part) =>
      cleanup.adopt(part, async () => void (await part.stop()));
    const accounts = stopLater(await startBox());
    await signUp(accounts, ANA);
    const { port, options } = await fixedPorts();
    const url = `http://127.0.0.1:${port}`;
    const parameters = ['--accounts', accounts.accountsUrl, '--sign-up', 'open', ...options, '--url', url];
    const preferences = { 'services.sync.tokenServerURI': `${url}/token/1.0/sync/1.5` };
    const openProfile = async () => stopLater(await startFirefox({ accountsUrl: accounts.accountsUrl, preferences }));

    const oldServer = stopLater(await startBox({ parameters: [...parameters, '--storage-url', `${url}/storage`] }));
    const before = await openProfile();
    await before.addBookmark(BOOKMARK);
    await dataOf(before).saveLogin(LOGIN);
    await signIn(before, ANA);
    await syncs(before);
    expect(await before.storageUrl()).toMatch(`${url}/storage/1.5/`);
    await oldServer.stop();

    stopLater(await startBox({ parameters }));
    await syncs(before);
    const other = await openProfile();
    await signIn(other, ANA);
    await syncs(other);
    expect(await other.storageUrl()).toMatch(`${url}/1.5/`);
    expect(await other.bookmarks()).toContainEqual(BOOKMARK);
    expect(await dataOf(other).passwords(LOGIN.origin)).toEqual([LOGIN.password]);
  });
});
