/** `npm test`, `npm run test:system`, `npm run test:ring`: a lane of the tests, what is named of it, or files that are named with their lane. */

import './esbuild-without-thread.ts';
import { resolve } from 'node:path';
import { buildArgv, run } from 'jest';
import { LANES, type Lane } from './test-lanes.ts';

const LEFT_OPEN_MS_MAX = 5000;

const [lane, ...parameters] = process.argv.slice(2) as [Lane, ...string[]];

// Tests start hundreds of programs, which spend half of their start on compiling what the one before had compiled.
process.env['NODE_COMPILE_CACHE'] ??= resolve('.build/compile-cache');

const { _: patterns, runTestsByPath, maxWorkers, runInBand } = await buildArgv(parameters);
// Whoever names a folder does not ask for a ring of six nodes, because one of its files needs one.
const namesLane = patterns.some((pattern) => /\.(system|ring|rehearsal|drill)\b/.test(String(pattern)));
if (!namesLane && runTestsByPath !== true) {
  parameters.push(...LANES[lane].files.map((glob) => `--testMatch=${glob}`));
}
if (maxWorkers === undefined && runInBand !== true) parameters.push(`--maxWorkers=${LANES[lane].workers}`);
await run(parameters);

// A handle that a test left open must not keep the run from ending with its result.
setTimeout(() => {
  const open = process.getActiveResourcesInfo().join(', ');
  process.stderr.write(`tests left open, and this run ends in spite of it: ${open}\n`);
  process.exit();
}, LEFT_OPEN_MS_MAX).unref();
