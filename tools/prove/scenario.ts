/**
 * Types and helpers for the fault-injection scenarios of `npm run prove`. The field names of results appear in its JSON
 * report.
 */

import type { ScenarioEnvironment } from './environment/environment.ts';

export interface ScenarioContext<Environment = ScenarioEnvironment> {
  readonly environment: Environment;
  readonly seed: number;
  /**
   * A unique prefix for the data that this run creates. The cluster may hold data from an earlier run with the same
   * seed.
   */
  readonly runName: string;
  /** 1 is full scale. */
  readonly scale: number;
  /** Reports progress to the terminal. */
  readonly progress: (text: string) => void;
}

/**
 * - `safety` must hold on any host, however loaded: nothing is lost, stale or granted twice, and the workload made
 * progress.
 * - `performance` is a latency or availability threshold.
 * `npm run prove` checks both kinds. The Jest tests check only safety.
 */
export type FindingKind = 'safety' | 'performance';

/** One condition that a scenario checks, with its result. */
export interface Finding {
  readonly kind: FindingKind;
  /** A description of the condition. */
  readonly what: string;
  /** The observed value. */
  readonly found: string;
  /** Whether the check passed. */
  readonly holds: boolean;
}

export interface ScenarioResult {
  /** A one-line description of what was run, with counts. */
  readonly tried: string;
  readonly findings: readonly Finding[];
  /** The scenario's main measurement. */
  readonly value: number;
  readonly unit: string;
  /** The reference that `value` is divided by, in the same unit. */
  readonly limit: number;
  /** Further measurements and violations, for the JSON report. */
  readonly details: Readonly<Record<string, unknown>>;
}

export interface Scenario<Environment = ScenarioEnvironment> {
  readonly name: string;
  /** The maximum passing ratio of `value` to `limit`. */
  readonly maxRatio: number;
  /** Whether `maxRatio` is a safety condition or a performance threshold. @default 'safety' */
  readonly thresholdKind?: FindingKind;
  /**
   * Whether the scenario takes minutes even at a small scale. `npm run test:ring` skips such scenarios, and
   * `.ci/run full proofs` runs them. @default false
   */
  readonly isLong?: boolean;
  run(context: ScenarioContext<Environment>): Promise<ScenarioResult>;
}

/** Multiplies a full-scale count or duration by `scale`, with a lower bound. */
export function scaled(full: number, scale: number, { atLeast }: { atLeast: number }): number {
  return Math.max(atLeast, Math.round(full * scale));
}

/** A safety finding that holds when the count is 0. */
export function expectZero(what: string, count: number): Finding {
  return { kind: 'safety', what, found: String(count), holds: count === 0 };
}

/** Builds a result whose value is the number of failed findings. */
export function resultFromFindings(findings: readonly Finding[]): Omit<ScenarioResult, 'tried' | 'details'> {
  return { findings, value: findings.filter(({ holds }) => !holds).length, unit: 'broken', limit: findings.length };
}
