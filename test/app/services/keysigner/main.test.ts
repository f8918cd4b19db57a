/** Tests the keysigner process: startup, shutdown and error reporting. */

import { type ChildProcess, fork } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { SECRET } from '../../../support/keysigner.ts';
import { RFC_KEY_SET } from '../../../support/rfc7515-key.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const folder = tempDir();
const children: ChildProcess[] = [];
beforeAll(async () => {
  await writeFile(join(folder, 'pair.json'), JSON.stringify({ current: SECRET }), { mode: 0o600 });
  await writeFile(join(folder, 'keys.json'), JSON.stringify(RFC_KEY_SET), { mode: 0o600 });
});
afterAll(() => {
  for (const child of children) child.kill('SIGKILL');
});

const settings = () => ({
  KEYSIGNER_PORT: '0',
  KEYSIGNER_URL: 'http://127.0.0.1:1',
  KEYSIGNER_DOMAIN: 'accounts.example',
  KEYSIGNER_ISSUER: 'https://accounts.example',
  KEYSIGNER_TOKEN_KEY_SET_SECRET: `file:${folder}/keys.json`,
  KEYSIGNER_KEY_SET_SECRET: `file:${folder}/keys.json`,
  KEYSIGNER_WEBHEAD_SECRET: `file:${folder}/pair.json`,
  KEYSIGNER_DRAIN_MS: '0',
});

function start(changes: Readonly<Record<string, string | undefined>>) {
  const child = fork('app/services/keysigner/main.ts', [], {
    env: { PATH: process.env['PATH'], ...settings(), ...changes },
    execArgv: [],
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  children.push(child);
  const texts = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      texts[name] += text;
    });
  const exit = new Promise<number | null>((resolve) => child.once('close', resolve));
  const url = new Promise<string>((resolve) =>
    child.once('message', (message: { listening: { http: number } }) =>
      resolve(`http://127.0.0.1:${message.listening.http}`),
    ),
  );
  return { child, texts, exit, url };
}

test('serves requests and exits with 0 on SIGTERM', async () => {
  const { child, texts, exit, url } = start({});
  expect((await fetch(`${await url}/__heartbeat__`)).status).toBe(200);
  child.kill('SIGTERM');
  expect(await exit).toBe(0);
  expect(texts.stdout).not.toContain(SECRET.key);
  expect(texts.stdout).not.toContain('PRIVATE');
});

test('starts without KMS and reports itself unhealthy', async () => {
  const { child, exit, url } = start({
    KEYSIGNER_BACKEND: 'kms',
    KEYSIGNER_KEY_SET_SECRET: undefined,
    KEYSIGNER_KMS_KEY_IDS: 'alias/idp',
    KEYSIGNER_KMS_REGION: 'us-east-1',
    AWS_ENDPOINT_URL_KMS: 'http://127.0.0.1:1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  });
  expect((await fetch(`${await url}/__lbheartbeat__`)).status).toBe(503);
  expect((await fetch(`${await url}/__heartbeat__`)).status).toBe(503);
  child.kill('SIGTERM');
  expect(await exit).toBe(0);
});

test('exits with 78 and lists each invalid setting with its allowed values', async () => {
  const { texts, exit } = start({
    KEYSIGNER_PORT: 'http',
    KEYSIGNER_BACKEND: 'disk',
    KEYSIGNER_DOMAIN: undefined,
    KEYSIGNER_DURATION_MAX: '1',
  });
  expect(await exit).toBe(78);
  expect(texts.stderr).toContain('KEYSIGNER_PORT: got "http", allowed: a whole number from 0 to 65535');
  expect(texts.stderr).toContain('KEYSIGNER_BACKEND: got "disk", allowed: memory or kms');
  expect(texts.stderr).toContain('KEYSIGNER_DOMAIN');
  expect(texts.stderr).toContain('KEYSIGNER_DURATION_MAX');
});

test('exits with 1 on an invalid key set without printing it', async () => {
  await writeFile(join(folder, 'broken.json'), '{"keys":[{"kid":"UPPER","privateKeyPem":"5ecret"}]}', { mode: 0o600 });
  const { texts, exit } = start({ KEYSIGNER_KEY_SET_SECRET: `file:${folder}/broken.json` });
  expect(await exit).toBe(1);
  expect(texts.stdout).toContain('broken.json does not match its schema: keys.0.kid');
  expect(texts.stdout + texts.stderr).not.toContain('5ecret');
});
