// Jest's global setup. It sets the workers' environment variables, publishes this PID so that shared servers started by
// any worker exit with the run, and precompiles the sources.

const { randomUUID } = require('node:crypto');
const { realpathSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { setEnvironment, testEnvironment } = require('../../tools/test-environment.ts');
const { transformAll } = require('./esbuild-transform.cjs');

module.exports = async () => {
  setEnvironment(testEnvironment(process.env));
  // Tests compare paths and file modes. On macOS, the temporary directory is behind a symlink.
  process.env.TMPDIR = realpathSync(tmpdir());
  process.umask(0o022);
  process.env.PICL_IDP_TEST_RUN = String(process.pid);
  // Unlike the PID, this never repeats, so it can name what is cached for one run.
  process.env.PICL_IDP_TEST_RUN_ID = randomUUID();
  await transformAll();
};
