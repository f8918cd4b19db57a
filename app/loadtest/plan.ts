/** The protocol between the load test command and a generator: its plan, and its reports as JSON lines. */

/** docs/load-test.md lists each scenario's requests. */
export const SCENARIOS = [
  'poll',
  'certificate',
  'login',
  'sign-up',
  'password-change',
  'password-reset',
  'oauth-token',
  'sync-new',
  'sync-returning',
  'storage',
  'assertion-unreachable',
  'assertion-malformed',
  'assertion-expired',
  'assertion-forged',
] as const;
export type ScenarioName = (typeof SCENARIOS)[number];

/** Scenarios started per second. */
export type Rates = Readonly<Partial<Record<ScenarioName, number>>>;

export interface Step {
  readonly name: string;
  /** Only `sustained` and `burst` steps are judged. */
  readonly kind: 'warm-up' | 'ramp' | 'sustained' | 'burst';
  readonly seconds: number;
  /** The total across all processes. */
  readonly rates: Rates;
}

export interface Endpoints {
  readonly accountsUrl: string;
  /** The base URL, without the Sync path. @default - the target has no token server */
  readonly tokensUrl?: string | undefined;
  /** The mail sink. @default - sign-ups ask to be verified without an email, which only a development box allows */
  readonly mailUrl?: string | undefined;
  /** Storage nodes on other hosts get no requests. */
  readonly storageHosts: readonly string[];
}

export interface Plan extends Endpoints {
  /** Increment it when a generator of an older release would misread the plan. */
  readonly format: 1;
  /** The same for all processes. ms since the epoch */
  readonly startsAt: number;
  /** Results are kept per slice of this length; steps last whole slices. */
  readonly sliceSeconds: number;
  readonly steps: readonly Step[];
  /** This process starts every `processes`-th scenario. */
  readonly process: number;
  readonly processes: number;
  /** @default - the process signs up a few accounts first */
  readonly seeded?: { readonly secret: string; readonly accounts: number } | undefined;
  /** The key of loadtest.local: a secret reference, or `well-known`. @default - token servers trust none */
  readonly issuerKey?: string | undefined;
}

/** The name under which accounts that signed up during the run are checked after it. */
export const AUDIT_REQUEST = 'audit';

export interface RequestCounts {
  readonly ok: number;
  readonly failed: number;
  readonly wrong: number;
  /** An encoded histogram of successful requests. */
  readonly latency?: string | undefined;
}

/** A process's new results for one time slice. Requests count in the slice in which they were scheduled. */
export interface SliceLine {
  readonly type: 'slice';
  readonly index: number;
  /** Scenario counts. */
  readonly due: number;
  readonly completed: number;
  readonly dropped: number;
  /** Encoded histograms. */
  readonly lateness?: string | undefined;
  readonly hop?: string | undefined;
  readonly requests: readonly (RequestCounts & { readonly name: string })[];
  readonly errors: readonly { readonly request: string; readonly error: string; readonly count: number }[];
}

export interface ReadyLine {
  readonly type: 'ready';
  readonly cpu: string;
  readonly scryptMs: number;
  readonly rsaSignaturesPerSecond: number;
  /** Scenarios that the target does not support. */
  readonly skipped: readonly ScenarioName[];
}

/** `done` is the last line. systemd reports a program that SIGTERM ended as successful, so the exit status proves nothing. */
export type GeneratorLine = SliceLine | ReadyLine | { readonly type: 'done' };
