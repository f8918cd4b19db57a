/** Runs the quick tests, or the lane that `tools/test.ts` selects. docs/development/testing.md describes the lanes. */

import './cli/release/esbuild-without-thread.ts';
import inspector from 'node:inspector';
import { join } from 'node:path';
import { buildArgv } from 'jest';
import { LANES, namesOtherLane, testMatchOf } from './tools/test-lanes.ts';

// Tests spawn hundreds of processes, which would otherwise spend half of their startup time recompiling the same code.
process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, '.build/compile-cache');

export default async () => {
  const lane = process.env.TEST_LANE ?? 'plain';
  const { _: paths, testPathPatterns = [], runTestsByPath } = await buildArgv();
  const patterns = [...paths, ...testPathPatterns].map(String);
  const testMatch = runTestsByPath ? ['**/*.test.ts'] : testMatchOf(lane, patterns);
  // A test of another lane, with many more generated cases or in a debugger may take an hour.
  const areTestsShort = lane === 'plain' && !namesOtherLane(patterns) && !process.env.FUZZ_CASES && !inspector.url();
  return { ...COMMON, ...(areTestsShort ? STUCK_FILE_CHECK : {}), testMatch, maxWorkers: LANES[lane].workers };
};

const COMMON = {
  roots: ['<rootDir>/test'],
  moduleFileExtensions: ['ts', 'js', 'cjs', 'mjs', 'json'],
  runtime: '<rootDir>/test/support/worker-runtime.ts',
  testEnvironment: '<rootDir>/test/support/worker-environment.ts',
  setupFilesAfterEnv: ['<rootDir>/test/support/equality.ts'],
  transform: { '^.+\\.ts$': '<rootDir>/test/support/esbuild-transform.cjs' },
  moduleNameMapper: { '^(?:\\.\\./)+libs/(?:all|minimal)$': '<rootDir>/tools/rigs/browserid-crypto-libs.cjs' },
  testSequencer: '<rootDir>/test/support/longest-first.ts',
  globalSetup: '<rootDir>/test/support/global-setup.cjs',
  globalTeardown: '<rootDir>/test/support/global-teardown.cjs',
  reporters: ['default', '<rootDir>/test/support/closing-line-reporter.ts'],
  testTimeout: 120_000,
  // Jest's 500 ms is too short for a worker with a large heap on a loaded host. A leaked handle is still reported.
  workerGracefulExitTimeout: 10_000,
};

const STUCK_FILE_CHECK = {
  // Longer than a hook and a test that both time out, which Jest reports in more detail.
  reporters: [...COMMON.reporters, ['<rootDir>/test/support/stuck-file-reporter.ts', { timeoutMs: 300_000 }]],
  // With any limit, Jest uses a worker even for a single file, which then cannot block the reporter.
  workerIdleMemoryLimit: '8GB',
};
