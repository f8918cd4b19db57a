/** Runs fault-injection scenarios on a shared cluster, and formats their results. */

import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { ScenarioEnvironment } from './environment/environment.ts';
import type { Scenario, ScenarioResult } from './scenario.ts';

/** A scenario's result, as `npm run prove -- --json` writes it. */
export interface ScenarioReport extends ScenarioResult {
  readonly name: string;
  /** `value` divided by `limit`. */
  readonly ratio: number;
  /** The highest ratio that passes. */
  readonly bar: number;
  readonly pass: boolean;
  /** Like `pass`, but ignores performance thresholds. */
  readonly isSafe: boolean;
  readonly seed: number;
  readonly seconds: number;
}

interface RunOptions {
  readonly environment: ScenarioEnvironment;
  readonly seed: number;
  readonly scale: number;
  readonly progress: (text: string) => void;
}

/** Runs one scenario, and then restores the cluster to health. */
export async function runScenario(
  scenario: Scenario,
  { environment, seed, scale, progress }: RunOptions,
): Promise<ScenarioReport> {
  const { name, maxRatio: bar, thresholdKind = 'safety', run } = scenario;
  const startedAt = performance.now();
  let proven: ScenarioReport;
  try {
    const runName = `${name.replace('.', '-')}-${randomBytes(4).toString('hex')}`;
    const report = (text: string) => progress(`${name}: ${text}`);
    // Scenarios share a cluster, so each needs a different seed to avoid id collisions.
    const result = await run({ environment, seed: crc32(`${name} ${seed}`) >>> 1, runName, scale, progress: report });
    const ratio = result.value / result.limit;
    const pass = ratio <= bar && result.findings.every(({ holds }) => holds);
    const isSafe =
      (thresholdKind === 'performance' || ratio <= bar) &&
      result.findings.every(({ kind, holds }) => holds || kind === 'performance');
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    proven = { name, ...result, ratio, bar, pass, isSafe, seed, seconds };
  } catch (error) {
    // Do not let a failed cleanup hide the scenario's error.
    await environment.recover(progress).catch(() => undefined);
    throw error;
  }
  await environment.recover(progress);
  return proven;
}

/** Formats a result for the terminal. */
export function formatScenarioReport({
  name,
  tried,
  findings,
  seconds,
  ...scenario
}: ScenarioReport): readonly string[] {
  const { value, unit, limit, ratio, bar, pass } = scenario;
  const columns = [
    name.padEnd(19),
    `${tidy(value)} ${unit}`.padEnd(34),
    `limit ${tidy(limit)}`.padEnd(14),
    `ratio ${ratio.toFixed(2)}`,
    `bar <= ${bar}`,
    pass ? 'pass' : 'MISSED',
    `in ${seconds} s`,
  ];
  return [
    columns.join('  '),
    `  tried  ${tried}`,
    ...findings.map(({ kind, what, found, holds }) => `  ${holds ? 'held ' : 'BROKE'}  ${what}: ${found} (${kind})`),
  ];
}

function tidy(value: number): string {
  return Number.isInteger(value) ? String(value) : value.toPrecision(3);
}
