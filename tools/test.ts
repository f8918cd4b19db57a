/**
 * Runs Jest for `npm test` and `npm run test:LANE`. Only files in that lane run, unless a pattern includes a lane
 * suffix.
 */

import '../cli/esbuild-without-thread.ts';
import { resolve } from 'node:path';
import { buildArgv, run } from 'jest';
import { LANES, type Lane } from './test-lanes.ts';

const OPEN_HANDLES_TIMEOUT_MS = 5000;

const [lane, ...parameters] = process.argv.slice(2) as [Lane, ...string[]];

// Tests spawn hundreds of processes, which would otherwise spend half of their startup time recompiling the same code.
process.env['NODE_COMPILE_CACHE'] ??= resolve('.build/compile-cache');

const { _: patterns, runTestsByPath, maxWorkers, runInBand } = await buildArgv(parameters);
// A directory pattern must not pull in other lanes, which may need a six-node Cassandra cluster.
const namesLane = patterns.some((pattern) => /\.(system|ring|rehearsal|drill)\b/.test(String(pattern)));
if (!namesLane && runTestsByPath !== true) {
  parameters.push(...LANES[lane].files.map((glob) => `--testMatch=${glob}`));
}
if (maxWorkers === undefined && runInBand !== true) parameters.push(`--maxWorkers=${LANES[lane].workers}`);
await run(parameters);

// A handle leaked by a test must not stop the run from exiting with its result.
setTimeout(() => {
  const open = process.getActiveResourcesInfo().join(', ');
  process.stderr.write(`exiting although tests left handles open: ${open}\n`);
  process.exit();
}, OPEN_HANDLES_TIMEOUT_MS).unref();
