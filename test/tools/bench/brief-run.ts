/** Runs `npm run bench -- --brief` for the benchmark smoke tests. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import type { BenchmarkReport } from '../../../tools/bench/run-benchmark.ts';

/** Allows for a busy host. The run is interrupted before the test itself times out. */
const BRIEF_RUN_TIMEOUT_MS = 600_000;
export const BRIEF_TEST_TIMEOUT_MS = BRIEF_RUN_TIMEOUT_MS + 30_000;
/** Matches only finite numbers here, because JSON has no others. */
export const ANY_NUMBER = expect.any(Number);

/**
 * @param variables additional environment variables.
 * @returns the `--json` results, including failed benchmarks.
 */
export async function runBriefly(
  names: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<readonly BenchmarkReport[]> {
  const folder = await mkdtemp(join(tmpdir(), 'picl-idp-test-'));
  const json = join(folder, 'rows.json');
  const program = ['tools/bench/main.ts', '--brief', '--json', json, '--row'];
  const bench = spawn(process.execPath, [...program, ...names], {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'ignore', 'inherit'],
    timeout: BRIEF_RUN_TIMEOUT_MS,
  });
  try {
    await once(bench, 'exit');
    return JSON.parse(await readFile(json, 'utf8'));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
