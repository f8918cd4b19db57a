/** Runs fault-injection scenarios on a shared cluster, and formats their results. */

import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { StoreEnvironment } from './environment/environment.ts';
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

interface RunOptions<Environment> {
  readonly environment: Environment;
  readonly seed: number;
  readonly scale: number;
  readonly progress: (text: string) => void;
}

/** Runs one scenario, and then restores the cluster to health. */
export async function runScenario<Environment extends StoreEnvironment>(
  scenario: Scenario<Environment>,
  { environment, seed, scale, progress }: RunOptions<Environment>,
): Promise<ScenarioReport> {
  const { name, maxRatio, thresholdKind = 'safety', run } = scenario;
  const startedAt = performance.now();
  let scenarioReport: ScenarioReport;
  try {
    const runName = `${name.replace('.', '-')}-${randomBytes(4).toString('hex')}`;
    const reportProgress = (text: string) => progress(`${name}: ${text}`);
    // Scenarios share a cluster, so each needs a different seed to avoid id collisions.
    const result = await run({
      environment,
      seed: crc32(`${name} ${seed}`) >>> 1,
      runName,
      scale,
      progress: reportProgress,
    });
    const ratio = result.value / result.limit;
    const pass = ratio <= maxRatio && result.findings.every(({ holds: passed }) => passed);
    const isSafe =
      (thresholdKind === 'performance' || ratio <= maxRatio) &&
      result.findings.every(({ kind, holds: passed }) => passed || kind === 'performance');
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    scenarioReport = { name, ...result, ratio, bar: maxRatio, pass, isSafe, seed, seconds };
  } catch (error) {
    // Do not let a failed cleanup hide the scenario's error.
    await environment.recover(progress).catch(() => undefined);
    throw error;
  }
  await environment.recover(progress);
  return scenarioReport;
}

/** Formats a result for the terminal. */
export function formatScenarioReport({
  name,
  tried: description,
  findings,
  seconds,
  ...scenario
}: ScenarioReport): readonly string[] {
  const { value, unit, limit, ratio, bar: maxRatio, pass } = scenario;
  const columns = [
    name.padEnd(19),
    `${formatNumber(value)} ${unit}`.padEnd(34),
    `limit ${formatNumber(limit)}`.padEnd(14),
    `ratio ${ratio.toFixed(2)}`,
    `bar <= ${maxRatio}`,
    pass ? 'pass' : 'MISSED',
    `in ${seconds} s`,
  ];
  return [
    columns.join('  '),
    `  tried  ${description}`,
    ...findings.map(
      ({ kind, what: label, found: observed, holds: passed }) =>
        `  ${passed ? 'held ' : 'BROKE'}  ${label}: ${observed} (${kind})`,
    ),
  ];
}

function formatNumber(value: number): string {
  return Number.isInteger(value) ? String(value) : value.toPrecision(3);
}
