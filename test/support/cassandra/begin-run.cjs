// Jest's global setup. It sets the workers' environment variables, publishes this PID so that shared servers started by
// any worker exit with the run, and precompiles the sources.

const { setEnvironment, testEnvironment } = require('../../../tools/test-environment.ts');
const { transformAll } = require('../esbuild-transform.cjs');

module.exports = async () => {
  setEnvironment(testEnvironment(process.env));
  process.env.PICL_IDP_TEST_RUN = String(process.pid);
  await transformAll();
};
