/** Two real Firefox profiles sync through one process, behind an nginx that the server itself cannot reach. */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Preferences } from '../../../app/platform/firefox/firefox-preferences.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { descendantProcesses } from '../../../tools/rigs/processes.ts';
import { FIREFOX_WAIT, signIn, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { eventually, until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { inviteUser, type PrivateBox, startPrivateBox } from '../../support/private-box.ts';
import { createPrivateNetwork, type PrivateNetwork } from '../../support/private-network.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(600_000);

const SYNC = { name: 'sync.example.test', url: 'https://sync.example.test', address: '127.0.0.2', port: 9000 };
const ACCOUNTS = { name: 'id.example.test', url: 'https://id.example.test', address: '127.0.0.3', port: 9100 };
const CLOSED_SERVER = ['--production', '--no-mail', '--sign-up', 'closed'];
const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const LOGIN = { origin: 'https://tides.example', username: 'ana', password: 'high water' };

(hasFirefox() ? describe : describe.skip)('a server behind one proxy_pass, without a route to its public name', () => {
  const certificates = tempDir();
  const certificateFile = join(certificates, 'certificate.pem');
  const keyFile = join(certificates, 'key.pem');
  let cleanup: AsyncDisposableStack;
  let network: PrivateNetwork;
  beforeAll(() => {
    const subject = ['-subj', '/CN=nginx', '-addext', `subjectAltName=DNS:${SYNC.name},DNS:${ACCOUNTS.name}`];
    const files = ['-keyout', keyFile, '-out', certificateFile];
    execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...subject, ...files], { stdio: 'pipe' });
  });
  beforeEach(async () => {
    cleanup = new AsyncDisposableStack();
    const hosts = { [ACCOUNTS.name]: ACCOUNTS.address };
    network = cleanup.use(await createPrivateNetwork({ sites: { ...hosts, [SYNC.name]: SYNC.address }, hosts }));
  });
  afterEach(() => cleanup.disposeAsync());

  async function startBehindNginx({ url, address, port }: typeof SYNC, options: readonly string[]) {
    const folder = tempDir();
    const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path tmp;`);
    writeFileSync(
      join(folder, 'nginx.conf'),
      `daemon off; master_process off; user root; pid nginx.pid; error_log stderr notice; events {}
      http {
        access_log off; ${temporaryPaths.join(' ')}
        server {
          listen ${address}:443 ssl; ssl_certificate ${certificateFile}; ssl_certificate_key ${keyFile};
          location / {
            proxy_pass http://127.0.0.1:${port};
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
            proxy_set_header X-Forwarded-Proto https;
            client_max_body_size 3m;
          }
        }
      }`,
    );
    await network.start(['nginx', '-e', 'stderr', '-p', folder, '-c', 'nginx.conf'], { ready: /getrlimit/ });
    // A backup would run in a child process.
    const parameters = ['--url', url, '--port', String(port), '--no-backups', ...options];
    return startPrivateBox(network, { dataFolder: join(folder, 'data'), parameters, caFile: certificateFile });
  }

  async function openProfile(accountsUrl: string, preferences: Preferences = {}): Promise<TestFirefox> {
    const firefox = await startFirefox({
      accountsUrl,
      certificate: { certificatePem: readFileSync(certificateFile, 'utf8'), urls: [SYNC.url, ACCOUNTS.url] },
      preferences: { ...network.firefoxPreferences, ...preferences },
    });
    return cleanup.adopt(firefox, () => firefox.stop());
  }

  async function expectSyncInBothDirections(first: TestFirefox, second: TestFirefox): Promise<void> {
    await first.addBookmark(BOOKMARK);
    await dataOf(second).saveLogin(LOGIN);
    await eventually(async () => {
      for (const firefox of [first, second, first]) await syncs(firefox);
      expect(await second.bookmarks()).toContainEqual(BOOKMARK);
      expect(await dataOf(first).passwords(LOGIN.origin)).toEqual([LOGIN.password]);
    });
  }

  async function expectOneHealthyProcessWithoutRoute(box: PrivateBox): Promise<void> {
    expect(await descendantProcesses(box.pid)).toEqual([]);
    // The heartbeat also starts the check of the public URL.
    const heartbeat = `fetch('http://127.0.0.1:${SYNC.port}/__heartbeat__').then((r) => r.text()).then(console.log)`;
    expect(await network.run([process.execPath, '-e', heartbeat])).toBe('{}');
    const findWarning = () => JSON.parse(/^.*"public-url".*$/m.exec(box.logs())?.[0] ?? '{}');
    const reason = expect.stringMatching(/^https:\/\/sync\.example\.test\/\S+: ENOTFOUND/);
    await eventually(() => expect(findWarning()).toMatchObject({ unwell: 'public-url', reason }));
  }

  test('syncs two profiles with local accounts', async () => {
    const box = await startBehindNginx(SYNC, CLOSED_SERVER);
    const first = await openProfile(SYNC.url);
    const second = await openProfile(SYNC.url);
    await inviteUser(box, first, ANA);
    for (const firefox of [first, second]) await signIn(firefox, ANA);

    await expectSyncInBothDirections(first, second);
    await expectOneHealthyProcessWithoutRoute(box);
  });

  test('syncs two profiles with external accounts, which have the preferences of the connect page', async () => {
    const box = await startBehindNginx(SYNC, ['--production', '--accounts', ACCOUNTS.url]);
    const accounts = await startBehindNginx(ACCOUNTS, [...CLOSED_SERVER, '--storage-port', '8100']);
    const preferences = { 'services.sync.tokenServerURI': `${SYNC.url}/1.0/sync/1.5` };
    const first = await openProfile(ACCOUNTS.url, preferences);
    const second = await openProfile(ACCOUNTS.url, preferences);
    const page = await first.browser.newPage();
    await page.goto(SYNC.url);
    expect(await page.$$eval('ol ul li', (items) => items.map(({ textContent }) => textContent))).toEqual([
      'identity.fxaccounts.autoconfig.uri = https://id.example.test',
      'identity.fxaccounts.pairing.version = 1',
      'services.sync.tokenServerURI = https://sync.example.test/1.0/sync/1.5',
    ]);
    await inviteUser(accounts, first, ANA);
    for (const firefox of [first, second]) await signIn(firefox, ANA);
    const findUid = () => /picl-idp users allow ([0-9a-f]{32})/.exec(box.logs())?.[1];
    await until(
      'rejected',
      async () => (await first.sync()).login !== 'success.login' && findUid() !== undefined,
      FIREFOX_WAIT,
    );
    await box.piclIdp('users', 'allow', findUid() ?? '');

    await expectSyncInBothDirections(first, second);
    await expectOneHealthyProcessWithoutRoute(box);
    expect(JSON.parse(await accounts.piclIdp('users', 'list', '--json')).users).toEqual([]);
  });
});
