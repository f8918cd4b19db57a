/**
 * `node bin/launch.cjs ENTRY [ARGUMENTS]`: runs a CDK app of the clone in the working directory. Every synthesis of a
 * clone starts here.
 */

// See cli/release/esbuild-without-thread.ts.
process.env.ESBUILD_WORKER_THREADS = '0';
const { spawnSync } = require('node:child_process');
const { renameSync } = require('node:fs');
const { basename, resolve } = require('node:path');
const { buildSync } = require('esbuild');

/** Synthesis normally takes seconds. */
const TIMEOUT_MS = 300_000;
const V8_OPTIONS = [
  // Node can hang on exit while V8's Maglev compiler waits for memory: https://github.com/nodejs/node/issues/54918
  '--no-maglev',
  // The CDK's validator is WebAssembly. By default, V8 optimizes much of it that runs too briefly to repay the work.
  '--wasm-tiering-budget=1000000000',
];

const [entry, ...args] = process.argv.slice(2);
if (entry === undefined) throw new RangeError('got no entry point, allowed: ENTRY [ARGUMENTS]');
const bundle = resolve('.build', `${basename(entry, '.ts')}.cjs`);
const partFile = `${bundle}.${process.pid}`;
try {
  // CommonJS loads CDK modules lazily, which halves the synthesis time.
  const options = { bundle: true, platform: 'node', target: 'node26', format: 'cjs', packages: 'external' };
  buildSync({ ...options, entryPoints: [entry], outfile: partFile, logLevel: 'error' });
} catch {
  // esbuild has printed the errors.
  process.exit(1);
}
// A concurrent synthesis must not read half a bundle.
renameSync(partFile, bundle);

const { status, signal, error } = spawnSync(process.execPath, [...V8_OPTIONS, bundle, ...args], {
  // The CDK sorts tags and dependencies by the rules of the user's language, which would change the templates.
  env: { NODE_COMPILE_CACHE: resolve('.build/compile-cache'), ...process.env, LC_ALL: 'C' },
  stdio: 'inherit',
  timeout: TIMEOUT_MS,
  killSignal: 'SIGKILL',
});
if (error?.code === 'ETIMEDOUT') console.error(`${entry} did not finish within ${TIMEOUT_MS / 1000} s`);
else if (status === null) console.error(`${entry} failed: ${error?.message ?? signal}`);
process.exitCode = status ?? 1;
