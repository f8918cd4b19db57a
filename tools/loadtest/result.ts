/**
 * The result of a load test, which `--json` writes and the HTML report shows. The fields `at`, `startsAt` and `endsAt`
 * are in seconds since the start of the run. "Full load" means the request rates that regions/criteria.ts requires.
 */

import type { SliceError } from '../../app/loadtest/plan.ts';
import type { MixName } from '../../regions/traffic.ts';

/** `invalid`: the generator or the host was the bottleneck. `not-measurable`: this run could not test the criterion. */
export type Verdict = 'pass' | 'fail' | 'invalid' | 'not-measurable';

/** The outcome for one pass/fail criterion. `target` describes the threshold that the measurement must meet. */
export interface JudgedCriterion {
  readonly id: number;
  readonly name: string;
  /** The measurement with its unit; null when there is none. */
  readonly measured: string | null;
  readonly target: string;
  readonly verdict: Verdict;
  /** Explains the verdict. For a pass, it lists any caveats, such as "at scale 0.01", and may be empty. */
  readonly reason: string;
}

/** Latency percentiles, in milliseconds. */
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
  /** The average CPU utilization of this host, or null if the target ran elsewhere. Older results omit it. */
  readonly hostBusyPercent?: number | null;
  /** Describes how the generator fell behind or the host was saturated. Null if the step is valid. */
  readonly invalidReason: string | null;
  readonly requests: readonly RequestSummary[];
  /** The step's first 100 errors, in time order. Older results omit them. */
  readonly errors?: readonly (SliceError & { readonly at: number })[];
}

/** One value for each entry of `Timeline.at`. A value is null if nothing was measured in that interval. */
export type Series = readonly (number | null)[];

export interface Timeline {
  /** The start of each interval. */
  readonly at: readonly number[];
  /** Scenarios (request sequences, such as a login) scheduled per second. */
  readonly duePerSecond: Series;
  /** Scenarios per second that completed without an error. */
  readonly completedPerSecond: Series;
  /** The p99 delay between a scenario's scheduled and actual start, in ms. */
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

/** The CPU use of one role, which is a service or Cassandra. */
export interface RoleCpu {
  readonly role: string;
  /** Average busy cores, summed over the role's processes, during the measured steps. */
  readonly cores: number;
  /**
   * The capacity that one prod region needs to serve the full load by itself. Null if prod has no such service, or if
   * the run cannot be extrapolated.
   */
  readonly needed: {
    readonly cores: number;
    readonly instanceType: string;
    readonly instances: number;
    readonly configuredMin: number;
    readonly configuredMax: number;
  } | null;
}

/** How many users the target serves in their busiest hour. It is extrapolated from the sustained step. */
export interface Capacity {
  readonly mix: MixName;
  readonly usersSent: number;
  /** The users of the first limit. Null if `whyUnknown` gives a reason. */
  readonly users: number | null;
  readonly whyUnknown: string | null;
  /** Each resource's utilization in this run (1 is full), and the users at which it is half used. Lowest first. */
  readonly limits: readonly { readonly name: string; readonly utilization: number; readonly users: number }[];
  /** The mix's requests that the target could not receive. `users` leaves them out. */
  readonly notSent: readonly string[];
  /** The Sync data of `users`. */
  readonly storedGb: number;
  /** The monthly price of `users` on AWS. `of` names what was priced. */
  readonly price: {
    readonly of: string;
    readonly dollarsAMonth: number;
    readonly dollarsPerThousandUsers: number;
  } | null;
}

export interface LoadTestResult {
  readonly format: 1;
  /** The overall verdict. It is also `invalid` if no load criterion could be evaluated. */
  readonly verdict: Exclude<Verdict, 'not-measurable'>;
  /** One line, for example "pass at scale 0.01: 7 passed, 12 not measurable here". */
  readonly summary: string;
  /** The fraction of the full load that was sent. */
  readonly scale: number;
  readonly criteria: readonly JudgedCriterion[];
  /** The name or URL of the system under test. */
  readonly target: string;
  readonly profile: string;
  /** ISO 8601 */
  readonly startedAt: string;
  readonly commit: string | null;
  readonly seededAccounts: number;
  /** The instances of the system under test. Empty if they are unknown. */
  readonly instances: readonly { readonly role: string; readonly type: string; readonly count: number }[];
  readonly generators: readonly {
    readonly name: string;
    readonly cpu: string;
    readonly scryptMs: number;
    readonly rsaSignaturesPerSecond: number;
  }[];
  readonly steps: readonly StepSummary[];
  readonly timeline: Timeline;
  /** Errors, most frequent first. The error text comes from the system under test, so it is untrusted. */
  readonly errors: readonly { readonly request: string; readonly error: string; readonly count: number }[];
  /** The injected faults. `endsAt` is null for a fault that lasted to the end of the run. */
  readonly faults: readonly {
    readonly name: string;
    readonly startsAt: number;
    readonly endsAt: number | null;
    /** For a deploy, the progress of its slowest instance refresh. */
    readonly percentComplete?: number;
  }[];
  readonly cpu: readonly RoleCpu[];
  /** Null for a mix from a file. Older results omit it. */
  readonly capacity?: Capacity | null;
  readonly replicationLag: readonly (Percentiles & {
    readonly from: string;
    readonly to: string;
    readonly samples: number;
  })[];
  /**
   * The latency of calls from the public HTTP service to the signing service, excluding the time spent in the signing
   * service. `via` names the route between them, for example "ALB".
   */
  readonly hop: (Percentiles & { readonly via: string; readonly samples: number }) | null;
  /** The estimated monthly cost of prod at `requestsPerSecond`. `groups` breaks it down, largest amount first. */
  readonly cost: {
    readonly dollarsAMonth: number;
    readonly budgetDollarsAMonth: number;
    readonly requestsPerSecond: number;
    readonly groups: readonly { readonly group: string; readonly dollarsAMonth: number }[];
  } | null;
}
