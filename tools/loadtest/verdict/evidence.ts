/** Types and helpers for evaluating a finished load test against the pass/fail criteria in regions/criteria.ts. */

import type { HeldConnections, ScenarioName, Step } from '../../../app/loadtest/plan.ts';
import type { LagSample as ProbeSample } from '../../../app/loadtest/store/probe.ts';
import { criteriaOf } from '../../../regions/criteria.ts';
import type { InjectedFault } from '../faults.ts';
import type { HostSamples } from '../host.ts';
import type { Measurements, Period } from '../measurements.ts';
import type { LoadTestResult, Verdict } from '../result.ts';

const SMALL_NUMBER_FORMAT = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const LARGE_NUMBER_FORMAT = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

/** A replication lag sample, with `at` converted to seconds since the start of the run. */
export type LagSample = Omit<ProbeSample, 'type' | 'arrived'> & { readonly arrived?: boolean };

/** The settings and measurements of a finished run. */
export interface Evidence {
  /** The fraction of the full load that was sent. */
  readonly scale: number;
  readonly isSoak: boolean;
  readonly measurements: Measurements;
  readonly periods: readonly Period[];
  readonly faults: readonly InjectedFault[];
  readonly skipped: readonly ScenarioName[];
  readonly seededAccounts: number;
  readonly connections: HeldConnections | undefined;
  /** Undefined unless the target ran on this host. */
  readonly host: HostSamples | undefined;
  readonly lag: readonly LagSample[];
  /**
   * The number of serving regions, and whether a third region has a tie-breaking Cassandra node (a witness). Undefined
   * unless the target is an environment on real or emulated AWS.
   */
  readonly topology:
    | {
        readonly regions: number;
        readonly hasWitness: boolean;
        /** The Aurora instance class, if the services use MySQL. */
        readonly mysqlClass?: string | undefined;
      }
    | undefined;
  /** The cost estimate, or a string that explains why there is none. */
  readonly cost: NonNullable<LoadTestResult['cost']> | string;
}

export interface Judgment {
  readonly measured: string | null;
  readonly verdict: Verdict;
  /**
   * The reasons for the verdict. For a pass, these are caveats such as a shortened run. The caller adds the caveat for
   * a reduced scale.
   */
  readonly reasons: readonly string[];
}

export const FAILED_PERCENT_MAX = criteriaOf('errors')[0]?.failedPercentMax ?? 0;
export const NO_FAULT_FREE_PERIOD = 'the full load never ran without an injected fault';

export function faultFreePeriods({ periods }: Evidence, ...kinds: readonly Step['kind'][]): readonly Period[] {
  return periods.filter(({ isFaultFree, step }) => isFaultFree && kinds.includes(step.kind));
}

export function notMeasurable(reason: string, measured: string | null = null): Judgment {
  return { measured, verdict: 'not-measurable', reasons: [reason] };
}

interface CheckResults {
  readonly measured: string;
  /** The periods that were measured. If any period is invalid, the verdict is `invalid`. */
  readonly periods: readonly Period[];
  /** One entry per check: a failure message, or false if the check passed. */
  readonly problems: readonly (string | false)[];
  /** Caveats to report with a pass. False entries are ignored. */
  readonly limitations?: readonly (string | false)[];
}

export function decideVerdict({ measured, periods, problems, limitations = [] }: CheckResults): Judgment {
  const invalidReasons = periods.flatMap(({ name, invalidReason }) =>
    invalidReason ? `${name}: ${invalidReason}` : [],
  );
  const failures = problems.filter((problem) => problem !== false);
  if (invalidReasons.length > 0) return { measured, verdict: 'invalid', reasons: [...invalidReasons, ...failures] };
  if (failures.length > 0) return { measured, verdict: 'fail', reasons: failures };
  return { measured, verdict: 'pass', reasons: limitations.filter((limitation) => limitation !== false) };
}

export function slicesOf(periods: readonly Period[]): readonly number[] {
  return periods.flatMap(({ slices }) => slices);
}

export function secondsOf(periods: readonly Period[], { measurements }: Evidence): number {
  return slicesOf(periods).length * measurements.sliceSeconds;
}

/** Rounds to three significant digits below 100, and to a whole number otherwise. */
export function formatNumber(value: number): string {
  return (Math.abs(value) < 100 ? SMALL_NUMBER_FORMAT : LARGE_NUMBER_FORMAT).format(value);
}
