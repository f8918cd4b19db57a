/** Load tests of a real box with several faults (misbehave.cjs). Each fault must show in its own criterion. */

import { resolve } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import type { LoadTestResult } from '../../../tools/loadtest/result.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { RUN_MS_MAX, startLoadTest } from './run-command.ts';

const folder = tempDir();

describe.each([
  ['one process', []],
  ['separate processes', ['--separate-processes']],
])('in %s', (_form, flags) => {
  let result: LoadTestResult;
  let exitCode: number;

  beforeAll(async () => {
    const preload = JSON.stringify(resolve('test/tools/loadtest/misbehave.cjs'));
    const env = { MISBEHAVE: 'broken', NODE_OPTIONS: `--require ${preload}` };
    const run = startLoadTest(folder, ['--target', 'box', '--for', '20s', '--scale', '0.004', ...flags], env);
    exitCode = await run.exitCode;
    expect(run.output).toMatch(/^fail at scale 0\.004: /m);
    result = run.result();
  }, RUN_MS_MAX);

  const criterion = (id: number) => result.criteria.find((candidate) => candidate.id === id);

  test('lost accounts and wrong responses fail the run on any host', () => {
    expect([exitCode, criterion(1)?.verdict, criterion(8)?.verdict]).toEqual([1, 'fail', 'fail']);
  });

  test.each([
    [2, 'closed idle connections', 'idle connections failed'],
    [3, 'unavailable sign-ups', 'requests failed in the sustained load'],
    [4, 'unavailable logins', 'requests failed in the sustained load'],
    [5, 'unavailable certificates', 'requests failed in the sustained load'],
    [6, 'rejected polls', 'requests failed in the sustained load'],
    [7, 'slow polls', 'poll p50'],
    [19, 'unavailable Sync tokens', 'requests failed in the sustained load'],
  ])('criterion %d reports %s', (id, _fault, reason) => {
    // On a busy host the step is invalid, and the criterion still names what it found.
    const isValid = result.steps.every(({ invalidReason }) => invalidReason === null);
    expect(criterion(id)).toMatchObject({
      verdict: isValid ? 'fail' : 'invalid',
      reason: expect.stringContaining(reason),
    });
  });

  test('an idle connection fails although a new connection would work', () => {
    expect(result.errors).toContainEqual(
      expect.objectContaining({ request: 'idle-connection', error: 'the connection had been closed' }),
    );
  });
});
