/** Tests `picl-idp migrate` through the real CLI. */

import { execFile } from 'node:child_process';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openEmbedded, type TemporaryFile, temporaryFile } from '../storage/sql/temporary.ts';

const run = promisify(execFile);
let temporary: TemporaryFile;
beforeEach(async () => {
  temporary = await temporaryFile();
});
afterEach(() => temporary.remove());

const migrate = (...parameters: readonly string[]) =>
  run(process.execPath, ['cli/picl-idp.ts', 'migrate', '--store', 'sqlite', '--file', temporary.file, ...parameters]);

const MIGRATIONS = [
  '0001-accounts',
  '0002-assignments',
  '0003-oauth',
  '0004-spellings',
  '0005-mails',
  '0006-sync-times',
  '0007-lineage',
  '0008-expired-sign-ups',
  '0009-security',
];

test('--dry-run lists pending migrations without creating the file, and a real run applies them once', async () => {
  const { file, folder } = temporary;
  expect((await migrate('--dry-run')).stdout).toBe(`${file}: would run ${MIGRATIONS.join(', ')}\n`);
  expect(await readdir(folder)).toEqual([]);
  expect(JSON.parse((await migrate('--json')).stdout)).toEqual({
    file,
    dryRun: false,
    steps: MIGRATIONS,
  });
  expect((await migrate()).stdout).toBe(`${file}: the schema is current\n`);
  expect(JSON.parse((await migrate('--dry-run', '--json')).stdout)).toEqual({ file, dryRun: true, steps: [] });
  const store = openEmbedded(file, { migrate: false });
  await store.ping();
  await store.close();
});

test('rejects a locked database with a one-line error', async () => {
  const store = openEmbedded(temporary.file);
  await store.ping();
  const stderr = expect.stringMatching(/^picl-idp: .*accounts\.sqlite is being written by another process: .*\n$/);
  await expect(migrate()).rejects.toMatchObject({ code: 1, stderr });
  await store.close();
});

test('rejects a file that is not a database with a one-line error', async () => {
  await writeFile(temporary.file, 'x'.repeat(4096));
  const stderr = expect.stringMatching(/^picl-idp: .*not a database.*\n$/);
  await expect(migrate()).rejects.toMatchObject({ code: 1, stderr });
  await expect(migrate('--dry-run')).rejects.toMatchObject({ code: 1, stderr });
});

test('rejects an unsupported --store and lists the choices', async () => {
  const script = 'cli/picl-idp.ts';
  const refused = run(process.execPath, [
    script,
    'migrate',
    '--store',
    'postgres',
    '--file',
    join(temporary.folder, 'x'),
  ]);
  await expect(refused).rejects.toMatchObject({ stderr: expect.stringContaining('Allowed choices are sqlite') });
});
