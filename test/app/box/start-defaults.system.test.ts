/**
 * Starts a box in each way that the manual shows, and checks its sign-up policy, rate limits, backups and password
 * history. Each box has a network without a route, so it can use the manual's names and ports.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { BACKUP_VOLUME_VARIABLE } from '../../../app/box/backup/schedule/default-folder.ts';
import { createPrivateNetwork } from '../../support/private-network.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(180_000);

const PUBLIC_URL = 'https://sync.example.org';
const GUIDE = readFileSync('docs/self-hosting/self-hosting.md', 'utf8');
const [, SYSTEMD_OPTIONS = ''] = /^ExecStart=\S+ start (.+)$/m.exec(GUIDE) ?? [];

/** Prints what a stranger observes. The limit on `account/status` is five requests. */
const PROBE = `
  const get = async (path) => (await fetch('http://127.0.0.1:9000' + path)).status;
  const post = async (path, body) => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    return (await fetch('http://127.0.0.1:9000/v1/account/' + path, request)).status;
  };
  const authPW = 'ab'.repeat(32);
  const signUp = await post('create', { email: 'stranger@example.com', authPW });
  const preVerified = await post('create', { email: 'boss@example.org', authPW, preVerified: true });
  let sixthRequest;
  for (let count = 0; count < 6; count++) sixthRequest = await post('status', { email: 'ana@example.org' });
  const [backups, history] = [await get('/__backups__'), await get('/pages/password_history')];
  console.log(JSON.stringify({ signUp, preVerified, sixthRequest, backups, history }));`;

const TRIAL = { signUp: 200, preVerified: 200, sixthRequest: 200, backups: 404, history: 200 };
const REACHABLE = { signUp: 403, preVerified: 400, sixthRequest: 429, backups: 404, history: 200 };
const PRODUCTION = { ...REACHABLE, backups: 200 };
const INVITATION = /^sign-up is closed; to admit a user, run: .*picl-idp accounts invite you@example\.org/m;

interface Way {
  readonly name: string;
  readonly options: string;
  /** Starts the box as the image does, with or without a volume for its backups. */
  readonly volume?: 'mounted' | 'missing';
  readonly responses: Partial<typeof TRIAL>;
  /** The folder of the nightly backups. */
  readonly folder?: 'data-backups' | 'volume';
  readonly output?: RegExp;
}

test.each<Way>([
  { name: "the README's trial", options: '', responses: TRIAL },
  {
    name: "the README's closed trial",
    options: '--sign-up closed --no-mail',
    responses: { ...TRIAL, signUp: 403, preVerified: 403 },
    output: INVITATION,
  },
  { name: 'a trial on the network', options: '--listen 0.0.0.0', responses: REACHABLE, output: INVITATION },
  { name: 'the systemd unit', options: SYSTEMD_OPTIONS, responses: PRODUCTION, folder: 'data-backups' },
  {
    name: 'a public URL with every default turned off',
    options: `--url ${PUBLIC_URL} --smtp localhost --sender a@example.org --sign-up open --no-backups --password-history 0`,
    responses: { ...REACHABLE, signUp: 200, history: 404 },
  },
  {
    name: 'Mozilla accounts',
    options: `--url ${PUBLIC_URL} --accounts mozilla`,
    responses: { signUp: 404, backups: 200, history: 404 },
    folder: 'data-backups',
    output: /^sign-up is closed; to admit a user, run: .*picl-idp users allow UID/m,
  },
  {
    name: 'Compose',
    options: `--container --url=${PUBLIC_URL} --options=--admin`,
    volume: 'mounted',
    responses: PRODUCTION,
    folder: 'volume',
    output: /^admin https:\S+#code=/m,
  },
  {
    name: 'the image',
    options: '--container',
    volume: 'mounted',
    responses: PRODUCTION,
    folder: 'volume',
    output: INVITATION,
  },
  {
    name: 'the image with options, and without a volume for backups',
    options: `--production --listen 0.0.0.0 --url ${PUBLIC_URL} --no-mail`,
    volume: 'missing',
    responses: { ...PRODUCTION, backups: 503 },
    folder: 'volume',
    output: /volume is not mounted/,
  },
])('$name has the expected defaults', async ({ options, volume, responses, folder, output = /^ready /m }) => {
  await using network = await createPrivateNetwork({ sites: {}, hosts: {} });
  const root = tempDir();
  const volumePath = join(root, 'volume');
  await network.run(['mkdir', volumePath]);
  if (volume === 'mounted') await network.run(['mount', '--bind', volumePath, volumePath]);
  const dataFolder = join(root, 'data');
  const usesVariables = options === '--container';
  const parameters = usesVariables ? [options] : ['--data', dataFolder, ...options.split(' ').filter(Boolean)];
  const variables = {
    ...(usesVariables && { BOX_URL: PUBLIC_URL, BOX_DATA_FOLDER: dataFolder }),
    ...(volume && { [BACKUP_VOLUME_VARIABLE]: volumePath }),
  };
  const box = await network.start([process.execPath, 'cli/start.ts', ...parameters], { ready: /^ready /m, variables });

  expect(JSON.parse(await network.run([process.execPath, '--input-type=module', '-e', PROBE]))).toMatchObject(
    responses,
  );
  const [, backupFolder] = /the backups are kept in ([^"]+)/.exec(box.logs()) ?? [];
  expect(backupFolder).toBe(folder && join(root, folder));
  expect(box.logs()).toMatch(output);
});

test('the image names its volume for backups', () => {
  expect(readFileSync('Dockerfile', 'utf8')).toContain(`\nENV ${BACKUP_VOLUME_VARIABLE}=/backups\n`);
});
