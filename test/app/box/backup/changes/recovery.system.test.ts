/** Tests the change record on a real box: what it records while it runs, and which data folders it refuses. */

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../../../app/client/client.ts';
import { runStart, startBox, type TestBox } from '../../../../../tools/rigs/box.ts';
import { until } from '../../../../../tools/waiting.ts';
import { piclIdp } from '../../../../support/cli/picl-idp.ts';
import { errnoOf } from '../../../../support/secured-user.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const TEST_MS = 180_000;
const PORTS = ['--port', '0', '--mail-port', '0', '--storage-port', '0'];
const ANA = { email: 'ana@example.org', password: 'a leaked password' };
const BEN = { email: 'ben@example.org', password: 'his password' };
const NEW_PASSWORD = 'a new password';
const UNKNOWN_ACCOUNT = 102;
const WRONG_PASSWORD = 103;

let dataFolder: string;
let backups: string;
let box: TestBox;

beforeEach(() => {
  dataFolder = join(tempDir(), 'data');
  backups = `${dataFolder}-backups`;
});
afterEach(() => box.stop({ keepData: true }));

const client = () => createAccountsClient({ url: box.accountsUrl });
const refusal = () => runStart([...PORTS, '--data', dataFolder, '--backups', backups]);
const recordFile = (name: string) =>
  join(backups, readdirSync(backups).find((entry) => entry.endsWith('-changes')) ?? 'no record', name);
const isRecorded = (uid: string, matches: (text: string) => boolean) =>
  existsSync(recordFile(`${uid}.json`)) && matches(readFileSync(recordFile(`${uid}.json`), 'utf8'));

async function start(parameters: readonly string[] = []): Promise<void> {
  box = await startBox({ dataFolder, parameters: [...PORTS, '--backups', backups, ...parameters] });
}

async function startWithUsers(parameters: readonly string[] = []) {
  await start(parameters);
  const ana = await client().createAccount({ ...ANA, preVerified: true });
  const ben = await client().createAccount({ ...BEN, preVerified: true });
  const isReady = () => box.logs().includes('verified the backup') && existsSync(recordFile('state.json'));
  await until('a backup and the record', isReady, { timeoutMs: 60_000 });
  return { ana, ben };
}

async function changeAccounts(): Promise<void> {
  await client().changePassword({ email: ANA.email, oldPassword: ANA.password, newPassword: NEW_PASSWORD });
  await client().destroyAccount(BEN);
}

/** Runs the command that a refusal has printed on the line with this text. */
async function runAsPrinted(err: string, text: string): Promise<void> {
  const [, parameters = ''] = new RegExp(`${text}.*picl-idp (restore .*)`).exec(err) ?? [];
  expect(await piclIdp(parameters.split(' '))).toMatchObject({ code: 0 });
}

async function expectChangesHold(): Promise<void> {
  await start();
  const logins = [ANA, { ...ANA, password: NEW_PASSWORD }, BEN];
  const outcomes = await Promise.all(logins.map((login) => errnoOf(client().login(login))));
  expect(outcomes).toEqual([WRONG_PASSWORD, 'ok', UNKNOWN_ACCOUNT]);
}

test.each([
  ['one process', []],
  ['separate processes', ['--separate-processes']],
])(
  'in %s, a killed box whose data is gone exits with 78, and the printed restore has the last changes',
  async (_form, parameters) => {
    const { ben } = await startWithUsers(parameters);
    await changeAccounts();
    await until('the deletion', () => isRecorded(ben.uid, (text) => !text.includes('account')));
    await box.kill();
    renameSync(dataFolder, `${dataFolder}-lost`);
    mkdirSync(dataFolder);

    expect(await refusal()).toMatchObject({ code: 78 });
    const { code, err } = await refusal();
    expect({ code, err }).toEqual({ code: 78, err: expect.stringContaining('has no users') });
    await runAsPrinted(err, 'To restore');
    await expectChangesHold();
  },
  TEST_MS,
);

test(
  'a snapshot of the same day exits with 78, and runs with the last changes once it is accepted',
  async () => {
    await startWithUsers();
    await box.stop({ keepData: true });
    cpSync(dataFolder, `${dataFolder}-snapshot`, { recursive: true });
    await start();
    await changeAccounts();
    await box.stop({ keepData: true });
    rmSync(dataFolder, { recursive: true });
    renameSync(`${dataFolder}-snapshot`, dataFolder);

    const { code, err } = await refusal();
    expect({ code, err }).toEqual({ code: 78, err: expect.stringContaining('has gone back in time') });
    await runAsPrinted(err, 'To accept');
    await expectChangesHold();
  },
  TEST_MS,
);

test(
  'an empty folder that is accepted starts without a notice',
  async () => {
    await startWithUsers();
    await box.stop({ keepData: true });
    rmSync(dataFolder, { recursive: true });
    await runAsPrinted((await refusal()).err, 'To start anew');
    await start();
    expect(await errnoOf(client().login(ANA))).toBe(UNKNOWN_ACCOUNT);
    expect((await fetch(`${box.accountsUrl}/__backups__`)).status).toBe(200);
  },
  TEST_MS,
);

test(
  'requests are served while the backup disk hangs',
  async () => {
    const { ben } = await startWithUsers();
    // Opening a pipe blocks, as a file on a hung share does.
    const state = recordFile('state.json');
    rmSync(state);
    execFileSync('mkfifo', [state]);
    await changeAccounts();
    expect(await errnoOf(client().login({ ...ANA, password: NEW_PASSWORD }))).toBe('ok');
    expect(isRecorded(ben.uid, (text) => !text.includes('account'))).toBe(false);
    await box.kill();
  },
  TEST_MS,
);
