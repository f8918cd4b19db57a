/** `npm run loadtest` against real boxes. Only correctness is checked: on a busy host a step may be invalid or slow. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { LoadTestResult } from '../../../tools/loadtest/result.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { EXIT_CODES, RUN_MS_MAX, startLoadTest } from './run-command.ts';

const folder = tempDir();
const start = (...args: string[]) => startLoadTest(folder, args);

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
    const run = start('--target', 'box', '--for', '30s', '--scale', '0.01', '--report', report);
    const exitCode = await run.exitCode;
    expect(run.output).toMatch(/^(pass|fail|invalid) at scale 0\.01: /m);
    const result = run.result();
    expect(exitCode).toBe(EXIT_CODES[result.verdict]);
    expect(succeeded(result)).toEqual([
      'active-session',
      'assertion.expired',
      'assertion.forged',
      'assertion.malformed',
      'assertion.unreachable',
      'certificate',
      'email',
      'key-data',
      'keys',
      'login',
      'oauth-token',
      'password-change',
      'password-reset',
      'poll',
      'reset-request',
      'sign-up',
      'storage.read',
      'storage.write',
      'sync-token.new',
      'sync-token.returning',
      'verify',
    ]);
    expect(result.criteria.map(({ id }) => id)).toEqual(Array.from({ length: 19 }, (_, index) => index + 1));
    expect(result.criteria[0]).toMatchObject({
      verdict: 'pass',
      measured: expect.stringMatching(/^20,000 seeded, 0 of/),
    });
    expect(result.criteria[1]?.measured).toMatch(/^10 active sessions .*, 100 idle connections \(\d+ of 100 checks/);
    expect(result.errors.map(({ error }) => error)).not.toContain('the connection had been closed');
    expect(result.criteria[7]?.measured).toContain(', 0 wrong');
    expect(result.cpu).toContainEqual({ role: 'box', cores: expect.any(Number), needed: null });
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
