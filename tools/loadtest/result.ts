/** The result of a load test: what `--json` writes and the report shows. Times on the run's axis are seconds since its start. */

export type Verdict = 'pass' | 'fail' | 'invalid' | 'not-measurable';

export interface JudgedCriterion {
  readonly id: number;
  readonly name: string;
  /** The measurement with its unit; null when there is none. */
  readonly measured: string | null;
  readonly target: string;
  readonly verdict: Verdict;
  /** Why it failed, is invalid or is not measurable here. For a pass, what the pass is limited to, such as "at scale 0.01"; or empty. */
  readonly reason: string;
}

/** Milliseconds. */
export interface Percentiles {
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
}

export interface RequestSummary {
  readonly name: string;
  readonly count: number;
  readonly perSecond: number;
  /** 5xx, 429, 403, timeouts and network errors. */
  readonly failed: number;
  /** Any other unexpected response. */
  readonly wrong: number;
  /** Latency of successful requests, or null if there were none. */
  readonly latency: Percentiles | null;
}

export interface StepSummary {
  readonly name: string;
  readonly startsAt: number;
  readonly seconds: number;
  /** Set when the generator was the bottleneck. */
  readonly invalidReason: string | null;
  readonly requests: readonly RequestSummary[];
}

/** Each array has one value for each entry of `Timeline.at`; null where nothing was measured. */
export type Series = readonly (number | null)[];

export interface Timeline {
  /** The start of each interval. */
  readonly at: readonly number[];
  /** Scenarios a second that were due, and that completed without an error. */
  readonly duePerSecond: Series;
  readonly completedPerSecond: Series;
  /** p99 of the time from due to sent. ms */
  readonly latenessP99: Series;
  readonly requests: readonly {
    readonly name: string;
    readonly perSecond: Series;
    /** Counts both failed requests and wrong responses. */
    readonly errorsPerSecond: Series;
    readonly p50: Series;
    readonly p95: Series;
    readonly p99: Series;
  }[];
}

export interface RoleCpu {
  readonly role: string;
  /** Average busy cores, summed over the role's processes, during the measured steps. */
  readonly cores: number;
  /** What one of prod's regions needs to serve the full criteria alone; null for roles that prod does not have, or when the run cannot tell. */
  readonly needed: {
    readonly cores: number;
    readonly instanceType: string;
    readonly instances: number;
    readonly configuredMin: number;
    readonly configuredMax: number;
  } | null;
}

export interface LoadTestResult {
  readonly format: 1;
  /** `invalid` also when nothing was judged. */
  readonly verdict: Exclude<Verdict, 'not-measurable'>;
  /** One line, for example "pass at scale 0.01: 7 passed, 12 not measurable here". */
  readonly summary: string;
  /** The share of the criteria's rates that was sent: 1 is the full load. */
  readonly scale: number;
  readonly criteria: readonly JudgedCriterion[];
  readonly target: string;
  readonly profile: string;
  /** ISO 8601 */
  readonly startedAt: string;
  readonly commit: string | null;
  readonly seededAccounts: number;
  /** Empty if the target does not report it. */
  readonly instances: readonly { readonly role: string; readonly type: string; readonly count: number }[];
  readonly generators: readonly {
    readonly name: string;
    readonly cpu: string;
    readonly scryptMs: number;
    readonly rsaSignaturesPerSecond: number;
  }[];
  readonly steps: readonly StepSummary[];
  readonly timeline: Timeline;
  /** Most frequent first. The error text comes from the target, so it is untrusted. */
  readonly errors: readonly { readonly request: string; readonly error: string; readonly count: number }[];
  /** `endsAt` is null for a fault that lasted to the end of the run. */
  readonly faults: readonly { readonly name: string; readonly startsAt: number; readonly endsAt: number | null }[];
  readonly cpu: readonly RoleCpu[];
  readonly replicationLag: readonly (Percentiles & {
    readonly from: string;
    readonly to: string;
    readonly samples: number;
  })[];
  /** A webhead's call to a keysigner, less the time in the keysigner. `via` is what lies between them, for example "ALB". */
  readonly hop: (Percentiles & { readonly via: string; readonly samples: number }) | null;
  /** Prod's monthly price at the criteria's traffic, largest group first. */
  readonly cost: {
    readonly dollarsAMonth: number;
    readonly budgetDollarsAMonth: number;
    readonly requestsPerSecond: number;
    readonly groups: readonly { readonly group: string; readonly dollarsAMonth: number }[];
  } | null;
}
