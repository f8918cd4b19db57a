// Jest's global setup. It publishes this PID so that shared servers started by any worker exit with the run, and
// precompiles the sources.

const { transformAll } = require('../esbuild-transform.cjs');

module.exports = async () => {
  process.env.PICL_IDP_TEST_RUN = String(process.pid);
  await transformAll();
};
