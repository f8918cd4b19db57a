/** Follows the home network guide's steps for a private CA, with the Caddyfile of Compose and real Firefox. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import { hasFirefox, startFirefox } from '../../../tools/rigs/firefox.ts';
import { signIn, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { inviteUser, startPrivateBox } from '../../support/private-box.ts';
import { createPrivateNetwork, type PrivateNetwork } from '../../support/private-network.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(300_000);

const NAME = 'sync.home.arpa';
const PUBLIC_URL = `https://${NAME}`;
const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const GUIDE = readFileSync('docs/self-hosting/home-network.md', 'utf8');

/** @returns the CA certificate, from where the guide copies it */
async function startCaddy(network: PrivateNetwork): Promise<string> {
  const folder = tempDir();
  const [, addedLine] = /Add the line `(.+?)`/.exec(GUIDE) ?? [];
  const [, caPath = ''] = /docker compose cp caddy:\/data\/(\S+)/.exec(GUIDE) ?? [];
  const site = readFileSync('Caddyfile', 'utf8').replace('{$DOMAIN} {\n', `$&${addedLine}\n`);
  const caddyfile = join(folder, 'Caddyfile');
  // Caddy would otherwise add its CA to this host's trust store.
  writeFileSync(caddyfile, `{\nskip_install_trust\n}\n${site}`);
  await network.start(['caddy', 'run', '--config', caddyfile], {
    ready: /certificate obtained successfully/,
    variables: { DOMAIN: NAME, HOME: folder, XDG_DATA_HOME: folder, XDG_CONFIG_HOME: folder },
  });
  return readFileSync(join(folder, caPath), 'utf8');
}

(hasFirefox() ? describe : describe.skip)("a server behind Caddy's own CA", () => {
  test('is rejected by Firefox until the CA is imported, and then syncs two profiles', async () => {
    await using cleanup = new AsyncDisposableStack();
    const hosts = { 'picl-idp': '127.0.0.1' };
    const network = cleanup.use(await createPrivateNetwork({ sites: { [NAME]: '127.0.0.1' }, hosts }));
    const parameters = ['--production', '--url', PUBLIC_URL, '--no-mail', '--sign-up', 'closed'];
    const box = await startPrivateBox(network, { dataFolder: join(tempDir(), 'data'), parameters });
    const ca = await startCaddy(network);
    const openProfile = async () => {
      const firefox = await startFirefox({ accountsUrl: PUBLIC_URL, preferences: network.firefoxPreferences });
      return cleanup.adopt(firefox, () => firefox.stop());
    };
    const first = await openProfile();
    const second = await openProfile();
    const page = await first.browser.newPage();
    await expect(page.goto(PUBLIC_URL)).rejects.toThrow(/UNKNOWN_ISSUER/);

    for (const firefox of [first, second]) await firefox.importCa(ca);
    await inviteUser(box, first, ANA);
    await first.addBookmark(BOOKMARK);
    for (const firefox of [first, second]) {
      await signIn(firefox, ANA);
      await syncs(firefox);
    }
    expect(await second.bookmarks()).toContainEqual(BOOKMARK);
  });
});
