/**
 * Boots mysqltest with the oldest supported version, upgrades it, causes the failures that must page, and rolls it back. The alarms
 * are evaluated on what the instances publish. The tests run in order, and need the history up to that version.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { OLDEST_VERSION_COMMIT } from '../../../regions/oldest-version.ts';
import { eventually } from '../../../tools/waiting.ts';
import type { Span } from '../../support/alarms/evaluator.ts';
import { sourcesOf } from '../../support/docker/guides.ts';
import { causeCases, ZONE } from './alarms/cause-cases.ts';
import { type Recorder, startRecorder } from './alarms/recorder.ts';
import { RETRIES } from './mysql/helpers.ts';
import { projectWith } from './two-regions/changed-release.ts';
import { inOperatorShell } from './two-regions/operator-shell.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from './two-regions/rehearsal.ts';
import { signUpTestUser, withUserTraffic } from './two-regions/traffic.ts';

jest.setTimeout(2 * START_TIMEOUT_MS);

const NEW_ALARMS = /Probe/;
const PROBE_CALL =
  /^tokenserver-\S+: (secretsmanager:GetSecretValue, .*\/probe\/|autoscaling:DescribeAutoScaling|monitoring:PutMetricData)/;

const cleanup = new AsyncDisposableStack();
let rehearsal: TestRehearsal;
let recorder: Recorder;

function synthesizeOldRelease(): string {
  const oldSources = sourcesOf(OLDEST_VERSION_COMMIT);
  const file = join(oldSources, 'regions/mysqltest.ts');
  writeFileSync(file, readFileSync(file, 'utf8').replace('probe: true,', ''));
  symlinkSync(resolve('node_modules'), join(oldSources, 'node_modules'));
  execFileSync(process.execPath, ['cli/picl-idp.ts', 'synth'], { cwd: oldSources, stdio: 'pipe' });
  return join(oldSources, 'cdk.out');
}

beforeAll(async () => {
  const root = cleanup.adopt(projectWith('mysqltest'), (path) => rmSync(path, { recursive: true, force: true }));
  const file = join(root, 'regions/mysqltest.ts');
  // Unlike the fixture, the sample has the same databases as in the old release.
  const withProbe = readFileSync('regions/mysqltest.ts', 'utf8');
  writeFileSync(file, withProbe.replace('probe: true,', ''));
  const started = await startRehearsal('mysqltest', ['--assembly', synthesizeOldRelease()], root);
  rehearsal = cleanup.adopt(started, () => started.stop());
  writeFileSync(file, withProbe);
  recorder = cleanup.adopt(startRecorder(rehearsal), ({ stop }) => stop());
});
afterAll(() => cleanup.disposeAsync());

async function listNewAlarms(): Promise<readonly string[]> {
  const list =
    'for R in us-east-1 us-west-2; do aws cloudwatch describe-alarms --region $R --output text --query "MetricAlarms[].[AlarmName]"; done';
  return (await inOperatorShell(rehearsal, list)).split('\n').filter((name) => NEW_ALARMS.test(name));
}

/** Returns the alarms that fire while the command runs under traffic. */
async function firedDuringDeploy(options: readonly string[], idle?: Span) {
  const user = await eventually(() => signUpTestUser(rehearsal, ZONE), RETRIES);
  const deploy = async () =>
    expect(await rehearsal.console('deploy', ...options)).toMatchObject({ code: 0, stderr: '' });
  return recorder.firedDuring(await recorder.during(() => withUserTraffic(rehearsal, user, deploy)), idle);
}

test('the upgrade, a rolling deploy that also turns on the probe, adds alarms and fires none', async () => {
  expect(await listNewAlarms()).toEqual([]);
  expect(await firedDuringDeploy([])).toEqual({});
  expect(await listNewAlarms()).toHaveLength(4);
});

const idle = causeCases(
  () => rehearsal,
  () => recorder,
);

test('no instance calls anything that its role does not allow', async () =>
  expect((await rehearsal.status()).refused).toEqual([]));

test('the rollback removes those alarms, and fires none', async () => {
  expect(await firedDuringDeploy(['--rollback'], idle())).toEqual({});
  expect(await listNewAlarms()).toEqual([]);
});

// The role loses the probe's permissions before the token servers are replaced, and their timers still start it.
test("the rollback denies only the probe's calls", async () => {
  const { refused } = await rehearsal.status();
  expect(refused.filter((call) => !PROBE_CALL.test(call))).toEqual([]);
});
