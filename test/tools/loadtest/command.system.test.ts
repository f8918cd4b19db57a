/** `npm run loadtest` against real boxes. Only correctness is checked: on a busy host a step may be invalid or slow. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { runningCommands } from '../../../cli/processes.ts';
import type { LoadTestResult } from '../../../tools/loadtest/result.ts';
import { startBox } from '../../support/box.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { until } from '../../support/until.ts';

const RUN_MS_MAX = 240_000;
const EXIT_CODES = { pass: 0, fail: 1, invalid: 2 };
const folder = tempDir();

/** The command's temporary files go to a folder of its own, by which its processes are found too. */
function start(...args: string[]) {
  const own = mkdtempSync(join(folder, 'run-'));
  const json = `${own}.json`;
  const command = ['--disable-warning=ExperimentalWarning', 'tools/loadtest.ts', ...args, '--json', json];
  const child = spawn(process.execPath, command, { env: { ...process.env, TMPDIR: own } });
  const run = {
    child,
    output: '',
    exitCode: once(child, 'close').then(([code]) => code),
    result: (): LoadTestResult => JSON.parse(readFileSync(json, 'utf8')),
    leftovers: () => [
      ...readdirSync(own).filter((name) => name.startsWith('picl-idp-')),
      ...runningCommands().filter((line) => line.includes(`${own}/`)),
    ],
  };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (run.output += text));
  return run;
}

/** Names the kinds of request that succeeded at least once. */
function succeeded({ steps }: LoadTestResult): string[] {
  const requests = steps.flatMap((step) => step.requests);
  expect(requests.filter(({ wrong }) => wrong > 0)).toEqual([]);
  return [...new Set(requests.filter(({ count, failed }) => count > failed).map(({ name }) => name))].sort();
}

test(
  'a run against its own box gets right responses to every kind of request, and leaves nothing behind',
  async () => {
    const report = join(folder, 'report.html');
    const run = start('--target', 'box', '--for', '30s', '--scale', '0.01', '--accounts', '1000', '--report', report);
    const exitCode = await run.exitCode;
    expect(run.output).toMatch(/^(pass|fail|invalid) at scale 0\.01: /m);
    const result = run.result();
    expect(exitCode).toBe(EXIT_CODES[result.verdict]);
    expect(succeeded(result)).toEqual([
      ...['assertion.expired', 'assertion.forged', 'assertion.malformed', 'assertion.unreachable', 'certificate'],
      ...['email', 'key-data', 'keys', 'login', 'oauth-token', 'password-change', 'password-reset', 'poll'],
      ...['reset-request', 'sign-up', 'storage.read', 'storage.write', 'sync-token.new', 'sync-token.returning'],
      'verify',
    ]);
    expect(result.criteria.map(({ id }) => id)).toEqual(Array.from({ length: 19 }, (_, index) => index + 1));
    expect(result.criteria[7]?.measured).toContain(', 0 wrong');
    expect(result.cpu.map(({ role }) => role)).toEqual(expect.arrayContaining(['webhead', 'keysigner', 'dbwriter']));
    expect(result.hop?.samples).toBeGreaterThan(0);
    expect(readFileSync(report, 'utf8')).toContain('sync-token.returning');
    expect(run.leftovers()).toEqual([]);
  },
  RUN_MS_MAX,
);

test(
  'a run against a URL makes its own accounts, and sends only the mix of a file',
  async () => {
    const box = await startBox({ isInMemory: true });
    try {
      const mix = 'test/tools/loadtest/mix.json';
      const run = start('--target', box.accountsUrl, '--mail-url', box.mailUrl, '--for', '10s', '--mix', mix);
      const exitCode = await run.exitCode;
      expect(run.output).toContain('this target does not support: sync-new');
      expect(exitCode).toBe(EXIT_CODES[run.result().verdict]);
      expect(succeeded(run.result())).toEqual(['poll', 'sync-token.returning']);
      expect(run.result().timeline.duePerSecond.at(-1)).toBe(12);
    } finally {
      await box.stop();
    }
  },
  RUN_MS_MAX,
);

test(
  'an interrupted run stops its box and its generator, and exits with 2',
  async () => {
    const run = start('--target', 'box', '--for', '1h', '--scale', '0.001', '--accounts', '10');
    await until('the generator', () => run.output.includes('RSA signatures/s'), { timeoutMs: RUN_MS_MAX });
    run.child.kill('SIGTERM');
    expect(await run.exitCode).toBe(2);
    expect(run.output).toContain('loadtest: interrupted');
    expect(run.leftovers()).toEqual([]);
  },
  RUN_MS_MAX,
);
