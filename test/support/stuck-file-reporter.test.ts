/** Tests the reporter of stuck files, in a Jest run of its own and with fake timers. */

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { withFakeTimers } from './fake-timers.ts';
import StuckFileReporter from './stuck-file-reporter.ts';
import { tempDir } from './temp-dir.ts';

test('a file that blocks its worker fails the run, and is named', () => {
  const cwd = tempDir();
  const reporter = [resolve('test/support/stuck-file-reporter.ts'), { timeoutMs: 2000 }];
  const config = { reporters: ['default', reporter], workerIdleMemoryLimit: '8GB', cacheDirectory: join(cwd, 'cache') };
  writeFileSync(join(cwd, 'jest.config.json'), JSON.stringify(config));
  const block = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000)';
  writeFileSync(join(cwd, 'blocked.test.js'), `test('blocks', () => void ${block});`);
  const env = { ...process.env, TEST_FAILURES_FILE: join(cwd, 'failures') };
  const run = spawnSync(process.execPath, [resolve('node_modules/jest/bin/jest.js')], { cwd, env, encoding: 'utf8' });
  const message = 'blocked.test.js is stuck: no test has finished for 2 s\n';
  expect(run).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
  expect(readFileSync(env.TEST_FAILURES_FILE, 'utf8')).toBe(message);
});

test('a file is not stuck while its tests keep finishing, nor after its result', () =>
  withFakeTimers(async (advance) => {
    using exit = jest.spyOn(process, 'exit').mockReturnValue(undefined as never);
    const reporter = new StuckFileReporter({}, { timeoutMs: 1000 });
    const file = { path: 'long.test.ts' };
    reporter.onTestFileStart(file);
    await advance(999);
    reporter.onTestCaseResult(file);
    await advance(999);
    reporter.onTestFileResult(file);
    await advance(5000);
    expect(exit).not.toHaveBeenCalled();
  }));
