/** Tests `picl-idp firefox` with a fake browser that records its arguments and profile. */

import { X509Certificate } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openCertificate } from '../../../app/box/network/certificate.ts';
import { findFirefox } from '../../../app/cli/firefox/installed.ts';
import { runFirefox } from '../../../app/cli/firefox/run.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { tempDir } from '../../support/temp-dir.ts';

/** The fake browser: copies the profile's files to SEEN_FILE and exits with EXIT_CODE. */
const FAKE_FIREFOX = `#!/bin/sh
for last; do :; done
echo "opens $last" >"$SEEN_FILE"
cat "$3/user.js" "$3/cert_override.txt" >>"$SEEN_FILE" 2>/dev/null
echo "its last words" >&2
exit "\${EXIT_CODE:-0}"
`;

const MARKER = ' // added by picl-idp firefox';

const folder = tempDir();
let server: Server;
let url: string;
let document: object = {};
beforeAll(async () => {
  writeFileSync(join(folder, 'firefox'), FAKE_FIREFOX);
  chmodSync(join(folder, 'firefox'), 0o755);
  server = createServer((_request, response) => response.end(JSON.stringify(document)));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => {
  server.close();
});

const open = (parameters: readonly string[], variables: Readonly<Record<string, string>> = {}) =>
  piclIdp(['firefox', ...parameters], {
    PATH: [folder, process.env['PATH']].join(delimiter),
    HOME: folder,
    TMPDIR: folder,
    SEEN_FILE: join(folder, 'seen'),
    ...variables,
  });
const profiles = () => readdirSync(folder).filter((name) => name.startsWith('picl-idp-firefox-'));

const SERVES_ALL = () => ({ auth_server_base_url: url, sync_tokenserver_base_url: url });

test('opens the sign-in page with the server configured, and removes the temporary profile', async () => {
  document = SERVES_ALL();
  expect((await open(['--url', `${url}/`])).code).toBe(0);
  const seen = readFileSync(join(folder, 'seen'), 'utf8').split('\n');
  expect(seen[0]).toBe('opens about:preferences#sync');
  expect(seen).toContain(`user_pref("identity.fxaccounts.autoconfig.uri", "${url}");${MARKER}`);
  expect(seen).toContain(`user_pref("identity.fxaccounts.allowHttp", true);${MARKER}`);
  expect(seen).toContain(`user_pref("identity.fxaccounts.pairing.version", 1);${MARKER}`);
  expect(seen).toContain(`user_pref("browser.aboutwelcome.enabled", false);${MARKER}`);
  expect(profiles()).toEqual([]);
});

test('finds an HTTPS box through its data folder and adds certificate exceptions for both servers', async () => {
  const { certificateFile, keyFile } = await openCertificate(join(folder, 'https'), Date.now());
  const certificate = { cert: readFileSync(certificateFile), key: readFileSync(keyFile) };
  const box = createTlsServer(certificate, (_request, response) => response.end(JSON.stringify(discovery)));
  await new Promise<void>((resolve) => box.listen(0, '127.0.0.1', resolve));
  const accountsUrl = `https://127.0.0.1:${(box.address() as AddressInfo).port}`;
  const discovery = { auth_server_base_url: accountsUrl, sync_tokenserver_base_url: 'https://127.0.0.1:9002' };
  const own = { accountsUrl, certificateFile, dbwriterUrl: '', operatorSecret: '', signingSecret: '' };
  writeFileSync(join(folder, 'operators.json'), JSON.stringify(own), { mode: 0o600 });
  const { code, stderr } = await open(['--data', folder]);
  box.close();
  rmSync(join(folder, 'operators.json'));
  expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining(accountsUrl) });
  const { fingerprint256 } = new X509Certificate(certificate.cert);
  const seen = readFileSync(join(folder, 'seen'), 'utf8');
  for (const server of [new URL(accountsUrl).host, '127.0.0.1:9002'])
    expect(seen).toContain(`\n${server}:\tOID.2.16.840.1.101.3.4.2.1\t${fingerprint256}\t\n`);
  expect(seen).not.toContain('allowHttp');
});

test('--profile creates and keeps the profile', async () => {
  document = SERVES_ALL();
  const profile = join(folder, 'mine/profile');
  expect((await open(['--url', url, '--profile', profile])).code).toBe(0);
  expect(readdirSync(profile)).toEqual(['user.js']);
});

const [PEM = ''] = rootCertificates;
const openProfile = (profileFolder: string, server: string) =>
  runFirefox({
    program: 'true',
    profileFolder,
    preferences: { server },
    certificate: { certificatePem: PEM, urls: ['https://a.test'] },
    page: '',
  });

test("an existing profile keeps its preferences and exceptions, and a second run replaces only the first's", async () => {
  const profile = tempDir();
  const ownPreferences = 'user_pref("server", "mine");\r\n// caf\xe9, without a line break';
  const ownException = 'a.test:4430:\tOID\tAB:CD\t\n';
  writeFileSync(join(profile, 'prefs.js'), '');
  writeFileSync(join(profile, 'user.js'), ownPreferences, { encoding: 'latin1', mode: 0o600 });
  writeFileSync(join(profile, 'cert_override.txt'), ownException);
  await openProfile(profile, 'first');
  await openProfile(profile, 'second');
  expect(readFileSync(join(profile, 'user.js'), 'latin1')).toBe(
    `${ownPreferences}\nuser_pref("server", "second");${MARKER}\n`,
  );
  expect(statSync(join(profile, 'user.js')).mode & 0o777).toBe(0o600);
  expect(readFileSync(join(profile, 'cert_override.txt'), 'utf8')).toBe(
    `${ownException}a.test:443:\tOID.2.16.840.1.101.3.4.2.1\t${new X509Certificate(PEM).fingerprint256}\t\n`,
  );
});

test.each(['user.js', 'cert_override.txt'])(
  'refuses a %s that is a symbolic link, and sets no server',
  async (file) => {
    const profile = tempDir();
    writeFileSync(join(profile, 'shared.js'), '// shared');
    symlinkSync('shared.js', join(profile, file));
    if (file !== 'user.js') writeFileSync(join(profile, 'user.js'), '// shared');
    await expect(openProfile(profile, 'first')).rejects.toThrow(`${file} is a symbolic link`);
    for (const name of [file, 'user.js']) expect(readFileSync(join(profile, name), 'utf8')).toBe('// shared');
  },
);

test('reports the stderr of a failed browser and still removes the profile', async () => {
  document = SERVES_ALL();
  const { code, stderr } = await open(['--url', url], { EXIT_CODE: '3' });
  expect(code).toBe(1);
  expect(stderr).toContain('firefox exited with code 3: its last words');
  expect(profiles()).toEqual([]);
});

test.each([
  ['is not an accounts service', {}, 'no accounts service found at'],
  ['has no token server', { auth_server_base_url: 'http://a' }, 'has no token server'],
  [
    'advertises the placeholder token server',
    { auth_server_base_url: 'http://a', sync_tokenserver_base_url: 'http://a/no-token-server' },
    'has no token server',
  ],
])('reports a server that %s, and opens no browser', async (_what, discovery, message) => {
  document = discovery;
  rmSync(join(folder, 'seen'), { force: true });
  const { code, stderr } = await open(['--url', url]);
  expect({ code, hasOpened: existsSync(join(folder, 'seen')) }).toEqual({ code: 1, hasOpened: false });
  expect(stderr).toContain(message);
});

test('explains what to do if the box or Firefox is missing', async () => {
  document = SERVES_ALL();
  expect((await open(['--data', folder])).stderr).toBe(
    `picl-idp: no box has run on ${folder}: start one with npm start, or pass --url\n`,
  );
  expect((await open(['--url', url], { PATH: '/nowhere' })).stderr).toMatch(/Firefox was not found: (install|get) /);
});

test('searches the PATH first, then the macOS application folders', () => {
  const onlyAt = (path: string) => (asked: string) => asked === path;
  const host = { platform: 'darwin', environment: { PATH: '/bin:/opt/bin', HOME: '/Users/me' } } as const;
  const found = (path: string) => findFirefox({ ...host, isProgram: onlyAt(path) });
  expect(findFirefox({ ...host, isProgram: () => true })).toBe('/bin/firefox');
  expect(found('/opt/bin/firefox-esr')).toBe('/opt/bin/firefox-esr');
  const ofMac = '/Users/me/Applications/Firefox.app/Contents/MacOS/firefox';
  expect(found(ofMac)).toBe(ofMac);
  expect(found('/elsewhere/firefox')).toBeUndefined();
});

test('for a server with Mozilla accounts, sets only the token server', async () => {
  document = { accounts: 'mozilla', tokensUrl: `${url}/1.0/sync/1.5` };
  expect((await open(['--url', url])).code).toBe(0);
  expect(readFileSync(join(folder, 'seen'), 'utf8').match(/.*"identity\..*/g)).toEqual([
    `user_pref("identity.sync.tokenserver.uri", "${url}/1.0/sync/1.5");${MARKER}`,
  ]);
});
