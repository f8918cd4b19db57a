/**
 * Tests that a signed-in Firefox keeps syncing through an upgrade and a rollback, behind the release's own Caddyfile.
 * The fixture `box.tar.gz` has the files of `box.js`, `syncstorage.js` and `picl-idp.js` that `services.tar.gz` lacks.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import { hasFirefox, startFirefox, type TestFirefox } from '../../tools/rigs/firefox.ts';
import { signIn, syncs } from '../../tools/rigs/syncing-firefox.ts';
import { eventually } from '../../tools/waiting.ts';
import { inviteUser, startPrivateBox } from '../support/private-box.ts';
import { createPrivateNetwork, type PrivateNetwork } from '../support/private-network.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, releasesWith, unpack } from './released.ts';

jest.setTimeout(600_000);

const DOMAIN = 'sync.example.test';
const PUBLIC_URL = `https://${DOMAIN}`;
/** The command in the released `compose.yaml`. */
const PARAMETERS = ['--production', '--listen', '0.0.0.0', '--url', PUBLIC_URL, '--no-mail', '--sign-up', 'closed'];
const SYNC_ID = 'services.sync.client.syncID';
const ANA = { email: 'ana@example.org', password: 'a long password' };

const bookmarkOf = (title: string) => ({ title, url: `https://tides.example/${encodeURIComponent(title)}` });

async function upload(firefox: TestFirefox, title: string): Promise<void> {
  await firefox.addBookmark(bookmarkOf(title));
  await syncs(firefox);
}

function expectDownload(firefox: TestFirefox, title: string): Promise<void> {
  return eventually(async () => {
    await syncs(firefox);
    expect(await firefox.bookmarks()).toContainEqual(bookmarkOf(title));
  });
}

/** Runs the release's Caddyfile, with certificates from Caddy's own CA instead of a public one. */
async function startCaddy(network: PrivateNetwork, release: string) {
  const folder = tempDir();
  const file = join(folder, 'Caddyfile');
  writeFileSync(file, `{\n\tlocal_certs\n\tskip_install_trust\n}\nimport ${fileOf(release, 'Caddyfile')}\n`);
  await network.start(['caddy', 'run', '--config', file], {
    ready: /certificate obtained successfully/,
    variables: { DOMAIN, HOME: folder, XDG_DATA_HOME: folder, XDG_CONFIG_HOME: folder },
  });
  const certificatePem = readFileSync(join(folder, `caddy/certificates/local/${DOMAIN}/${DOMAIN}.crt`), 'utf8');
  return { certificatePem, caFile: join(folder, 'caddy/pki/authorities/local/root.crt') };
}

(hasFirefox() ? describe : describe.skip).each(releasesWith('box.tar.gz'))(
  'a profile that signed in at %s',
  (release) => {
    test('keeps syncing with the current box, and then with that release again', async () => {
      await using cleanup = new AsyncDisposableStack();
      const sites = { [DOMAIN]: '127.0.0.1' };
      const network = cleanup.use(await createPrivateNetwork({ sites, hosts: { ...sites, 'picl-idp': '127.0.0.1' } }));
      const { certificatePem, caFile } = await startCaddy(network, release);
      const programs = tempDir();
      for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf(release, archive), programs);
      const current = { dataFolder: join(tempDir(), 'data'), parameters: PARAMETERS, caFile };
      const released = { ...current, program: join(programs, 'picl-idp.js') };
      const openProfile = async (profileFolder: string) => {
        const certificate = { certificatePem, urls: [PUBLIC_URL] };
        const preferences = network.firefoxPreferences;
        const firefox = await startFirefox({ accountsUrl: PUBLIC_URL, certificate, preferences, profileFolder });
        return cleanup.adopt(firefox, () => firefox.stop());
      };

      let box = await startPrivateBox(network, released);
      const restartedFolder = tempDir();
      // This browser stays open, so it keeps the storage token that the release issued.
      const running = await openProfile(tempDir());
      // This one is closed during each switch, so it needs new tokens.
      let restarted = await openProfile(restartedFolder);
      await inviteUser(box, running, ANA);
      for (const firefox of [running, restarted]) {
        await signIn(firefox, ANA);
        await syncs(firefox);
      }
      const syncId = await running.preference(SYNC_ID);
      expect(syncId).toMatch(/^[\w-]{12}$/);

      for (const [step, options] of Object.entries({ upgrade: current, rollback: released })) {
        await restarted.stop();
        await upload(running, `before the ${step}`);
        expect(await box.stop()).toBe(0);
        box = await startPrivateBox(network, options);
        restarted = await openProfile(restartedFolder);
        await expectDownload(restarted, `before the ${step}`);
        await upload(restarted, `after the ${step}`);
        await expectDownload(running, `after the ${step}`);
        // A new Sync ID would mean that Firefox had found the server empty, and had uploaded everything again.
        expect(await running.preference(SYNC_ID)).toBe(syncId);
      }
    });
  },
);
