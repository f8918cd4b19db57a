/** Tests the question about newer saved passwords, on a real terminal. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command, fillRecords, GLOBAL, META, PASSWORDS, record, syncIdIn } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

jest.setTimeout(120_000);

const RESTORE = `'${process.execPath}' --no-warnings '${process.cwd()}/app/cli/picl-idp.ts' restore --data data`;
const PROMPT = 'Keep the newer saved passwords? [Y/n]';
const CTRL_C = '\x03';
const CTRL_D = '\x04';

let root: string;
let box: StoppedBox;
beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  fillRecords(box, 'ana');
  box.withRecords((records) => records.write(PASSWORDS, [record('bank', 'old')]));
  await command('backup', join(root, 'backup.tar.gz'), '--data', box.folder);
  box.withRecords((records) => records.write(PASSWORDS, [record('bank', 'new')]));
});

const storedPassword = () => box.withRecords((records) => records.record(PASSWORDS, 'bank')?.payload);

/** Runs `restore` on a terminal, and types the reply if the prompt appears. */
async function restore(parameters: string, reply = CTRL_C): Promise<{ status: number; screen: string }> {
  const line = `set -o pipefail; ${RESTORE} ${parameters}`;
  const env = { ...process.env, SHELL: '/bin/bash' };
  const terminal = spawn('script', ['-qec', line, '/dev/null'], { cwd: root, env });
  let screen = '';
  terminal.stdout.setEncoding('utf8').on('data', (text: string) => {
    const hasReplied = screen.includes(PROMPT);
    screen += text;
    if (!hasReplied && screen.includes(PROMPT)) terminal.stdin.write(reply);
  });
  const [status] = await once(terminal, 'close');
  return { status, screen };
}

test.each([
  ['Enter', '\n', 'new'],
  ['yes', 'yes\n', 'new'],
  ['n', 'n\n', 'old'],
])('after the reply %s, the server has the chosen password', async (_name, reply, password) => {
  const { status, screen } = await restore('backup.tar.gz', reply);
  expect(screen).toMatch(/uploaded 1 saved password of 1 user.*deleted since the backup stay deleted/s);
  expect(screen).not.toContain('Warning');
  expect([status, storedPassword()]).toEqual([0, password]);
});

test.each([
  ['Ctrl-C', CTRL_C, ''],
  ['Ctrl-D', CTRL_D, ''],
  ['Ctrl-D with redirected output', CTRL_D, '2>&1 | cat'],
  ['an unknown reply', 'stop\n', ''],
])('%s restores nothing', async (_name, reply, redirection) => {
  const files = readdirSync(box.folder);
  const { status, screen } = await restore(`backup.tar.gz ${redirection}`, reply);
  expect([status, screen]).toEqual([1, expect.stringContaining('nothing was restored')]);
  expect(readdirSync(box.folder)).toEqual(files);
  expect(syncIdIn(box.withRecords((records) => records.record(META, 'global')?.payload))).toBe(GLOBAL.syncID);
  expect(storedPassword()).toBe('new');
});

test.each([
  ['backup.tar.gz --keep-passwords', 'new', false],
  ['backup.tar.gz --no-keep-passwords', 'old', false],
  ['backup.tar.gz --yes', 'old', true],
  ['- < backup.tar.gz', 'old', true],
  ['- --keep-passwords < backup.tar.gz', 'new', false],
])('`restore %s` does not ask, and leaves the %s password', async (parameters, password, warns) => {
  const { status, screen } = await restore(parameters);
  expect([status, storedPassword(), screen.includes('Warning')]).toEqual([0, password, warns]);
});

test('nothing is asked if no password is newer', async () => {
  await restore('backup.tar.gz --no-keep-passwords');
  expect(await restore('backup.tar.gz')).toMatchObject({ status: 0 });
});

test('with --json, the question stays out of standard output', async () => {
  await restore('backup.tar.gz --json > report.json', '\n');
  expect(JSON.parse(readFileSync(join(root, 'report.json'), 'utf8')).savedPasswords.outcome).toBe('kept');
});
