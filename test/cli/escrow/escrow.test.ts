/** Tests the escrow file and its key, and the export and import of the secrets of a box on AWS. */

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { openFolderSecrets } from '../../../app/box/data-folder/folder-secrets.ts';
import { escrowCheck } from '../../../cli/doctor/escrow.ts';
import { escrowCommand } from '../../../cli/escrow/command.ts';
import { exportSecrets } from '../../../cli/escrow/export.ts';
import { createKeyFile, writeEscrowFile } from '../../../cli/escrow/file.ts';
import { importEscrow } from '../../../cli/escrow/import.ts';
import { planImport } from '../../../cli/escrow/plan.ts';
import { environmentSchema, withKind } from '../../../regions/schema.ts';
import { dev } from '../../fixtures/regions/dev.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';
import { startSsmAccount } from '../../support/cli/ssm-account.ts';
import { tempDir } from '../../support/temp-dir.ts';

const SILENT = { log: () => undefined, error: () => undefined };
const escrow = (...parameters: string[]) => runInProcess([escrowCommand()], ['escrow', ...parameters]);

test('only the private key opens an export, and only for its own environment', async () => {
  const folder = tempDir();
  const key = join(folder, 'key');
  const otherKey = join(folder, 'other');
  const file = join(folder, 'export');
  const { escrowKey } = JSON.parse((await escrow('keygen', key, '--json')).stdout);
  expect(statSync(key).mode & 0o777).toBe(0o600);
  expect((await escrow('keygen', key)).stderr).toContain('never overwritten');
  const header = { format: 1, environment: 'prod', host: 'a.example', exportedAt: '2026-12-24T09:00:00Z' } as const;
  await writeEscrowFile(file, { ...header, secrets: { 'sealing-keyring': 'hidden' } }, escrowKey);
  expect((await escrow('verify', file, '--key', key)).stdout).toBe(
    `${file} has these secrets of prod, exported at 2026-12-24T09:00:00Z: sealing-keyring\n`,
  );
  const options = { file, key, dryRun: false, recreate: false, json: false };
  await expect(importEscrow(withKind(dev), options, SILENT)).rejects.toThrow(
    'got the secrets of prod (a.example), allowed: those of dev',
  );
  await createKeyFile(otherKey);
  expect((await escrow('verify', file, '--key', otherKey)).stderr).toContain('was encrypted to another key');
  expect((await escrow('verify', key, '--key', file)).stderr).toContain(
    'allowed: a file that npx picl-idp escrow keygen',
  );
  writeFileSync(file, readFileSync(file, 'utf8').slice(0, -5));
  expect((await escrow('verify', file, '--key', key)).stderr).toContain('it is damaged');
});

describe('files that were copied by hand', () => {
  async function verifyChanged(name: 'key' | 'export', change: (text: string) => string | Buffer): Promise<string> {
    const folder = tempDir();
    const key = join(folder, 'key');
    const file = join(folder, 'export');
    const header = { format: 1, environment: 'prod', host: 'a.example', exportedAt: '2026-12-24T09:00:00Z' } as const;
    await writeEscrowFile(file, { ...header, secrets: { keyring: 'hidden' } }, await createKeyFile(key));
    const { d } = JSON.parse(readFileSync(key, 'utf8'));
    writeFileSync(join(folder, name), change(readFileSync(join(folder, name), 'utf8').trim()));
    const { stdout, stderr } = await escrow('verify', file, '--key', key);
    expect(stderr).not.toContain(d.slice(10, 20));
    return stdout + stderr;
  }
  const wrap = (text: string) => `\uFEFF${text.replace(/.{1,64}/g, '  $&\r\n')}`;
  const toUtf16 = (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le');
  const WORKS = 'has these secrets of prod';

  test.each<['key' | 'export', string, (text: string) => string | Buffer, string]>([
    ['key', 'wrapped lines', wrap, WORKS],
    ['export', 'wrapped lines', wrap, WORKS],
    ['key', 'typographic quotes', (text) => text.replace(/"(.*?)"/g, '“$1”'), WORKS],
    ['key', 'trailing commas', (text) => text.replace('}', ',},'), WORKS],
    ['export', 'quotes and a comma', (text) => `“${text}”,`, WORKS],
    ['key', 'UTF-16', toUtf16, 'key: wrong encoding: save the file as UTF-8'],
    ['export', 'UTF-16', toUtf16, 'export: wrong encoding: save the file as UTF-8'],
    ['key', 'a lost brace', (text) => text.slice(0, -1), 'it is not valid JSON'],
    ['key', 'a wrong secret', (text) => text.replace(/("d":".).{8}/, '$1AAAAAAAA'), 'key has a typing error'],
    ['export', "an email's quote marks", (text) => `> ${text}`, 'export has the character ">"'],
  ])('the %s with %s is read, or the cause is named', async (name, _change, change, expected) => {
    expect(await verifyChanged(name, change)).toContain(expected);
  });
});

test('--keep-existing repairs a secret that is not JSON, and keeps a rotated one', () => {
  const escrowed = new Map([
    ['sealing-keyring', 'old'],
    ['token-key-set', 'old'],
  ]);
  const current = new Map([
    ['sealing-keyring', null],
    ['token-key-set', 'rotated'],
  ]);
  expect([...current.keys()].map((name) => planImport(name, { escrowed, current, keepExisting: true }))).toEqual([
    { name: 'sealing-keyring', state: 'replaced', value: 'old' },
    { name: 'token-key-set', state: 'kept' },
  ]);
});

test('a private key is rejected as the escrow key', async () => {
  const key = join(tempDir(), 'key');
  await createKeyFile(key);
  const backups = { escrowKey: JSON.parse(readFileSync(key, 'utf8')).d };
  expect(environmentSchema.safeParse({ ...dev, backups }).error?.message).toContain('picl-idp escrow keygen');
});

test('a box that lost its secrets gets them back, and SSM sees none of them', async () => {
  await using cleanup = new AsyncDisposableStack();
  const aws = await startSsmAccount(dev.account, cleanup);
  const folder = tempDir();
  const key = join(folder, 'key');
  const file = join(folder, 'export');
  const restarts = join(folder, 'restarts');
  writeFileSync(join(folder, 'systemctl'), `#!/bin/sh\necho "$@" >> ${restarts}\n`, { mode: 0o700 });
  process.env['PATH'] = folder + delimiter + process.env['PATH'];
  aws.dataFolder = tempDir();
  const secrets = join(aws.dataFolder, 'secrets');
  const readKeyring = () => readFileSync(join(secrets, 'sealing-keyring.json'), 'utf8');
  const startNewBox = async () => {
    rmSync(secrets, { recursive: true, force: true });
    mkdirSync(secrets);
    await openFolderSecrets(secrets, undefined);
  };
  const environment = withKind({ ...dev, backups: { escrowKey: await createKeyFile(key) } });
  const doctor = async () =>
    (await escrowCheck.run({ environment, stacks: [], fix: false, resolveNs: async () => [] }))[0]?.verdict;
  const options = { file, key, dryRun: false, recreate: false, json: false };
  await startNewBox();
  const keyring = readKeyring();
  await exportSecrets(environment, { file, json: false }, SILENT);

  rmSync(secrets, { recursive: true });
  await importEscrow(environment, options, SILENT);
  await openFolderSecrets(secrets, 'accounts.db');
  expect([readKeyring(), await doctor()]).toEqual([keyring, 'ok']);

  await startNewBox();
  expect(await doctor()).toBe('fault');
  await expect(importEscrow(environment, options, SILENT)).rejects.toThrow('Pass --replace');
  await importEscrow(environment, { ...options, replace: true }, SILENT);
  expect(readKeyring()).toBe(keyring);
  expect(readdirSync(secrets)).toContain('sealing-keyring.json.previous');
  expect(readFileSync(restarts, 'utf8')).toBe('restart picl-idp-box\n'.repeat(2));
  const inputs = aws.scripts.map((script) => Buffer.from(String(script.split(' ').at(-1)), 'base64'));
  expect([...aws.scripts, ...inputs].join()).not.toContain(JSON.parse(keyring).limitsKey);
}, 60_000);
