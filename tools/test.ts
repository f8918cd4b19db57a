/** `tools/test.ts LANE [JEST_ARGUMENT...]`: runs Jest for `npm test` and `npm run test:LANE`. */

import { run } from 'jest';

const OPEN_HANDLES_TIMEOUT_MS = 5000;

// Node applies this variable as it starts, before jest.config.js can remove the shell's proxy.
const { NODE_USE_ENV_PROXY, ...variables } = process.env;
if (NODE_USE_ENV_PROXY !== undefined)
  process.execve?.(process.execPath, [process.execPath, ...process.execArgv, ...process.argv.slice(1)], variables);

// For jest.config.js, which also reads the remaining arguments.
[process.env['TEST_LANE']] = process.argv.splice(2, 1);
await run();

// A handle leaked by a test must not stop the run from exiting with its result.
setTimeout(() => {
  const open = process.getActiveResourcesInfo().join(', ');
  process.stderr.write(`exiting although tests left handles open: ${open}\n`);
  process.exit();
}, OPEN_HANDLES_TIMEOUT_MS).unref();
