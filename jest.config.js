/** Which files run is for `tools/test.ts` to say. */
export default {
  roots: ['<rootDir>/test'],
  testMatch: ['**/*.test.ts'],
  moduleFileExtensions: ['ts', 'js', 'cjs', 'mjs', 'json'],
  runtime: '<rootDir>/test/support/worker-runtime.ts',
  testEnvironment: '<rootDir>/test/support/worker-environment.ts',
  transform: { '^.+\\.ts$': '<rootDir>/test/support/esbuild-transform.cjs' },
  moduleNameMapper: { '^(?:\\.\\./)+libs/(?:all|minimal)$': '<rootDir>/test/support/browserid-crypto-libs.cjs' },
  testSequencer: '<rootDir>/test/support/longest-first.ts',
  globalSetup: '<rootDir>/test/support/cassandra/begin-run.cjs',
  globalTeardown: '<rootDir>/test/support/cassandra/end-run.cjs',
  reporters: ['default', '<rootDir>/test/support/closing-line-reporter.ts'],
  testTimeout: 120_000,
  // Jest's 500 ms is too short for a worker with a large heap on a loaded host. A leaked handle is still reported.
  workerGracefulExitTimeout: 10_000,
};
