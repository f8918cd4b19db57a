/** Synthesizes the working tree's stacks, for the tools that compare or document them. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { type AssembledStack, readAssembly } from '../assembly.ts';
import { SynthesisFailed } from '../report-errors.ts';

const BUILD_FOLDER = '.build';

/** @throws SynthesisFailed */
export function synthesizeWorkingTree(): readonly AssembledStack[] {
  mkdirSync(BUILD_FOLDER, { recursive: true });
  const folder = mkdtempSync(join(BUILD_FOLDER, 'synth-'));
  try {
    const program = join(folder, 'synthesize.cjs');
    // Bundle the app as CommonJS, which loads CDK modules lazily and so halves the synthesis time.
    buildSync({
      entryPoints: ['cli/topology/synthesize-command.ts'],
      outfile: program,
      bundle: true,
      platform: 'node',
      target: 'node24',
      format: 'cjs',
      packages: 'external',
      logLevel: 'error',
    });
    const assembly = join(folder, 'assembly');
    const { status } = spawnSync(process.execPath, [program, assembly], {
      env: { ...process.env, NODE_COMPILE_CACHE: resolve(BUILD_FOLDER, 'compile-cache') },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    if (status !== 0) throw new SynthesisFailed('the templates could not be synthesized');
    return readAssembly(assembly);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
