/**
 * Benchmarks of synthesizing all environments, through the CDK CLI and with the app alone. Each times a whole process.
 * Validation also starts and runs the CDK's validator.
 */

import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Benchmark, type BenchResult, compareWithBaseline } from './benchmark.ts';
import { timeCommand } from './processes.ts';
import type { Workbench } from './workbench.ts';

/** The app bundle that `bin/launch.cjs` builds. */
const BUNDLE = '.build/idp.cjs';
/** The compile cache that the launcher uses. It applies to both the bundle and the baseline. */
const COMPILE_CACHE = { NODE_COMPILE_CACHE: '.build/compile-cache' };
const WITHOUT_VALIDATION = { CDK_VALIDATION: 'false' };
/** The baseline: loading aws-cdk-lib. The library loads its modules lazily, so every export is accessed. */
const LOAD_LIBRARY_SCRIPT = "Object.values(require('aws-cdk-lib'))";

export const synthCold: Benchmark = createCliBenchmark('synth.cold', 2.2, WITHOUT_VALIDATION);
export const synthValidated: Benchmark = createCliBenchmark('synth.validated', 5, {});

export const synthApp: Benchmark = {
  name: 'synth.app',
  targetRatio: 8,
  lowerIsBetter: true,
  run: async (bench) => {
    const { context } = JSON.parse(await readFile('cdk.json', 'utf8'));
    const assembly = join(bench.folder, 'cdk.out');
    const environment = {
      ...COMPILE_CACHE,
      ...WITHOUT_VALIDATION,
      CDK_CONTEXT_JSON: JSON.stringify(context),
      CDK_OUTDIR: assembly,
    };
    // Builds the bundle and the release, and warms the compile cache.
    if (!bench.isBrief || !existsSync(BUNDLE)) await synthesize(bench, WITHOUT_VALIDATION);
    const result = await compareWithBaseline(bench, {
      measureBaseline: () => timeCommand(bench, [process.execPath, '--eval', LOAD_LIBRARY_SCRIPT], COMPILE_CACHE),
      measure: async () => {
        await rm(assembly, { recursive: true, force: true });
        return timeCommand(bench, [process.execPath, BUNDLE], environment);
      },
    });
    return { ...result, unit: 'ms' };
  },
};

/** Compares `npm run synth` with `npx cdk --version`. Both include npm's startup. */
function createCliBenchmark(
  name: string,
  targetRatio: number,
  environment: Readonly<Record<string, string>>,
): Benchmark {
  return {
    name,
    targetRatio,
    lowerIsBetter: true,
    run: async (bench) => {
      if (bench.isBrief) return bench.shared(synthesizeBriefly);
      // Warm up, because the first run in a checkout also builds the release.
      await synthesize(bench, environment);
      return timeSynth(bench, environment);
    },
  };
}

/**
 * A smoke test (`--brief`) skips template validation, which doubles the time and is tested elsewhere. `synth.cold` and
 * `synth.validated` are then identical, so they share this run.
 */
const synthesizeBriefly = (bench: Workbench) => timeSynth(bench, WITHOUT_VALIDATION);

async function timeSynth(bench: Workbench, environment: Readonly<Record<string, string>>): Promise<BenchResult> {
  const result = await compareWithBaseline(bench, {
    measureBaseline: () => timeCommand(bench, ['npx', 'cdk', '--version'], {}),
    measure: () => synthesize(bench, environment),
  });
  return { ...result, unit: 'ms' };
}

/** @returns the duration in ms */
function synthesize(bench: Workbench, environment: Readonly<Record<string, string>>): Promise<number> {
  const command = ['npm', 'run', '--silent', 'synth', '--', '--output', join(bench.folder, 'cdk.out')];
  return timeCommand(bench, command, environment);
}
