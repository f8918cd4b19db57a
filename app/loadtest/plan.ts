/**
 * The protocol between `npm run loadtest` and its load generator processes. Each process receives a `Plan` and prints
 * its results as JSON lines.
 */

/** The requests of today's Firefox, which the default mix does not have. */
export const FIREFOX_SCENARIOS = [
  'profile',
  'access-token',
  'devices',
  'device-update',
  'device-commands',
  'attached-clients',
  'sync-token',
  'collections',
  'configuration',
  'clients-read',
  'tabs-write',
  'tabs-read',
  'history-write',
  'history-read',
] as const;

/** A scenario is the sequence of requests for one user action. The `*-scenarios.ts` files send them. */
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
  ...FIREFOX_SCENARIOS,
] as const;
export type ScenarioName = (typeof SCENARIOS)[number];

/** Scenarios started per second. */
export type Rates = Readonly<Partial<Record<ScenarioName, number>>>;

/** A phase of the run with constant rates. */
export interface Step {
  readonly name: string;
  /** Rate and latency criteria apply only to `sustained` and `burst` steps. */
  readonly kind: 'warm-up' | 'ramp' | 'sustained' | 'burst';
  readonly seconds: number;
  /** The total across all processes. */
  readonly rates: Rates;
}

export function totalSeconds(steps: readonly Step[]): number {
  return steps.reduce((sum, { seconds }) => sum + seconds, 0);
}

/** Whether any step sends a request of today's Firefox, for which devices must sign in first. */
export function needsDevices(steps: readonly Step[]): boolean {
  return FIREFOX_SCENARIOS.some((name) => steps.some(({ rates }) => (rates[name] ?? 0) > 0));
}

export interface Endpoints {
  readonly accountsUrl: string;
  /**
   * The token server's base URL, without the Sync path.
   * @default - the target has no token server
   */
  readonly tokensUrl?: string | undefined;
  /**
   * The URL of the mail sink, a test inbox that receives the service's email.
   * @default - sign-ups skip email verification, which only a development server allows
   */
  readonly mailUrl?: string | undefined;
  /** The Sync storage hosts that may receive load. Storage nodes on other hosts get no requests. */
  readonly storageHosts: readonly string[];
}

/** The connections that are held open during the run. The counts are totals across all processes. */
export interface HeldConnections {
  /** Each active session polls its account's status every `pollSeconds`. */
  readonly sessions: number;
  readonly pollSeconds: number;
  /** Each idle connection is silent for `idleSeconds` between requests. */
  readonly idle: number;
  readonly idleSeconds: number;
}

export interface Plan extends Endpoints {
  /** The plan's format version. Increment it when a generator from an older release would misread the plan. */
  readonly format: 1;
  /** The start of the run, in ms since the epoch. All processes get the same value. */
  readonly startsAt: number;
  /** Results are grouped into time slices of this length. Each step lasts a whole number of slices. */
  readonly sliceSeconds: number;
  readonly steps: readonly Step[];
  /** The zero-based index of this process. Scenario starts are divided round-robin among all `processes`. */
  readonly process: number;
  readonly processes: number;
  /**
   * The accounts that were created in advance: a reference to the secret that derives their credentials, and their
   * count.
   * @default - the process signs up a few accounts first
   */
  readonly seeded?: { readonly secret: string; readonly accounts: number } | undefined;
  /**
   * The signing key of the test BrowserID issuer, loadtest.local: a secret reference, or `well-known` for a fixed test
   * key.
   * @default - the token servers do not trust the test issuer
   */
  readonly issuerKey?: string | undefined;
  /** The most devices that one process signs in for today's mix. @default 100 */
  readonly devicesMax?: number | undefined;
  /** @default - none */
  readonly connections?: HeldConnections | undefined;
}

/** The request name of the final check that accounts created during the run still exist. */
export const AUDIT_REQUEST = 'audit';
/** The request name of the same check for a sample of the seeded accounts. */
export const SEEDED_AUDIT_REQUEST = 'audit.seeded';
export const SESSION_REQUEST = 'active-session';
export const IDLE_REQUEST = 'idle-connection';
/** The requests that belong to one criterion each, and are not part of the traffic mix. */
export const CHECK_REQUESTS = [AUDIT_REQUEST, SEEDED_AUDIT_REQUEST, SESSION_REQUEST, IDLE_REQUEST];

/** Equal errors of one request in one slice. */
export interface SliceError {
  readonly request: string;
  readonly error: string;
  readonly count: number;
  /** When the first of these requests was due, in seconds since the start of the run. Older generators omit it. */
  readonly at?: number | undefined;
  /** How long that request took to fail. */
  readonly ms?: number | undefined;
}

export interface RequestCounts {
  readonly ok: number;
  /** Requests that got a 5xx, 429 or 403 response, or no response. */
  readonly failed: number;
  /** Requests that got any other unexpected response. */
  readonly wrong: number;
  /** An encoded histogram of the latency of successful requests. */
  readonly latency?: string | undefined;
}

/**
 * The results that a process has recorded for one time slice since its previous report. A request belongs to the slice
 * in which it was scheduled.
 */
export interface SliceLine {
  readonly type: 'slice';
  readonly index: number;
  /** The number of scenarios that were scheduled in this slice. */
  readonly due: number;
  readonly completed: number;
  /** The number of scenarios that were not started because the generator was overloaded. */
  readonly dropped: number;
  /** An encoded histogram of the delay between each scenario's scheduled and actual start. */
  readonly lateness?: string | undefined;
  /** An encoded histogram of the hop latency between the public HTTP service and the signing service. */
  readonly hop?: string | undefined;
  readonly requests: readonly (RequestCounts & { readonly name: string })[];
  readonly errors: readonly SliceError[];
}

export interface ReadyLine {
  readonly type: 'ready';
  readonly cpu: string;
  readonly scryptMs: number;
  readonly rsaSignaturesPerSecond: number;
  /** Scenarios that the target does not support. */
  readonly skipped: readonly ScenarioName[];
}

/**
 * A generator prints `done` last, to show that it finished. The exit status cannot show this, because systemd also
 * reports success for a program that was stopped by SIGTERM.
 */
export type GeneratorLine = SliceLine | ReadyLine | { readonly type: 'done' };
