/** The input and result types for evaluating a finished run against the criteria. */

import type { ScenarioName } from '../../../app/loadtest/plan.ts';
import type { LagSample as ProbeSample } from '../../../app/loadtest/store/probe.ts';
import { criteriaOf } from '../../../regions/criteria.ts';
import type { InjectedFault } from '../faults.ts';
import type { Measurements, Period } from '../measurements.ts';
import type { LoadTestResult, Verdict } from '../result.ts';

const SMALL = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const LARGE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

/** With `at` in seconds since the start of the run. */
export type LagSample = Omit<ProbeSample, 'type' | 'arrived'> & { readonly arrived?: boolean };

export interface Evidence {
  readonly scale: number;
  readonly isSoak: boolean;
  readonly measurements: Measurements;
  readonly periods: readonly Period[];
  readonly faults: readonly InjectedFault[];
  readonly skipped: readonly ScenarioName[];
  readonly seededAccounts: number;
  readonly lag: readonly LagSample[];
  /** Undefined unless the target is an environment, on AWS or in the rehearsal. */
  readonly topology: { readonly regions: number; readonly hasWitness: boolean } | undefined;
  /** A string explains why no price is available. */
  readonly cost: NonNullable<LoadTestResult['cost']> | string;
}

export interface Judgment {
  readonly measured: string | null;
  readonly verdict: Verdict;
  /** For a pass, how the run fell short of the full criterion, apart from its scale. */
  readonly reasons: readonly string[];
}

export const FAILED_PERCENT_MAX = criteriaOf('errors')[0]?.failedPercentMax ?? 0;

export function notMeasurable(reason: string, measured: string | null = null): Judgment {
  return { measured, verdict: 'not-measurable', reasons: [reason] };
}

interface Findings {
  readonly measured: string;
  /** The measurement is invalid if one of them is. */
  readonly periods: readonly Period[];
  /** False stands for a check that passed. */
  readonly problems: readonly (string | false)[];
  readonly limitations?: readonly (string | false)[];
}

export function conclude({ measured, periods, problems, limitations = [] }: Findings): Judgment {
  const invalid = periods.flatMap(({ name, invalidReason }) => (invalidReason ? `${name}: ${invalidReason}` : []));
  if (invalid.length > 0) return { measured, verdict: 'invalid', reasons: invalid };
  const failures = problems.filter((problem) => problem !== false);
  if (failures.length > 0) return { measured, verdict: 'fail', reasons: failures };
  return { measured, verdict: 'pass', reasons: limitations.filter((limitation) => limitation !== false) };
}

export function slicesOf(periods: readonly Period[]): readonly number[] {
  return periods.flatMap(({ slices }) => slices);
}

/** Three significant digits, but every digit of a whole number. */
export function formatNumber(value: number): string {
  return (Math.abs(value) < 100 ? SMALL : LARGE).format(value);
}
