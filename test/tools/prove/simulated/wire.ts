/** The core of the simulated store: per-region views, write failures, replication and bug injection. */

import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { OneTimeTokenRecord, SealedAccountRecord, SessionRecord } from '../../../../app/storage/records.ts';
import type { Random } from '../../../../tools/prove/workload/random.ts';
import type { TestbedClock } from '../../../../tools/prove/workload/testbed.ts';

/** The bugs that can be injected, typical of naive stores. */
export const FAULTS = [
  'claims-decided-per-region',
  'verified-is-replaced',
  'password-set-unconditionally',
  'password-fields-mixed',
  'sealed-for-another-generation',
  'claim-without-directory',
  'claims-forgotten',
  'sessions-forgotten',
  'refusals-unconfirmed',
  'reads-go-back',
  'token-taken-twice',
  'deaths-stay-in-their-region',
  'older-tokens-live-on',
  'unknown-told-as-refused',
] as const;
export type Fault = (typeof FAULTS)[number];

/** Maximum replication lag. */
export const SIMULATED_LAG_MS_MAX = 60;
const STEP_MS_MAX = 15;
const UNKNOWN_SHARE = 0.08;
const UNAVAILABLE_SHARE = 0.04;
/** Among writes with an unknown outcome, the shares that are applied immediately and later. */
const DONE_SHARE = 0.4;
const DONE_LATER_SHARE = 0.3;
const LATE_MS_MAX = 200;
const FORGOTTEN_SHARE = 0.1;

/** The row of one email. The highest version wins. */
export interface Claim {
  readonly version: number;
  /** Undefined if the account is deleted. */
  readonly account: SealedAccountRecord | undefined;
}

/** One region's replica. */
export interface View {
  readonly name: string;
  readonly claims: Map<string, Claim>;
  /** The previous version of each row. */
  readonly claimsBefore: Map<string, Claim>;
  readonly sessions: Map<string, SessionRecord>;
  readonly tokens: Map<string, OneTimeTokenRecord>;
  /** Revocation times by stored id. They also apply to rows that replicate later. */
  readonly deaths: Map<string, number>;
}

export interface Wire {
  readonly views: readonly View[];
  readonly random: Random;
  has(fault: Fault): boolean;
  /** Whether the injected bug drops this write. */
  forgets(fault: Fault): boolean;
  /** Waits for a random latency. */
  step(): Promise<void>;
  /** Runs a write that randomly succeeds, fails, or has an unknown outcome. */
  write<Result>(run: () => Result): Promise<Result>;
  /** Applies a write to its own region immediately, and to the others after a lag. */
  spread(from: View, show: (view: View) => void): void;
}

export interface WireOptions {
  readonly regions: readonly string[];
  readonly clock: TestbedClock;
  readonly random: Random;
  readonly fault?: Fault | undefined;
}

export function createWire({ regions, clock, random, fault }: WireOptions): Wire {
  const views: readonly View[] = regions.map((name) => ({
    name,
    claims: new Map(),
    claimsBefore: new Map(),
    sessions: new Map(),
    tokens: new Map(),
    deaths: new Map(),
  }));
  const later = (ms: number, run: () => void) => void clock.sleep(ms).then(run);
  const step = () => clock.sleep(random.below(STEP_MS_MAX));
  const has = (one: Fault) => fault === one;
  return {
    views,
    random,
    has,
    forgets: (one) => has(one) && random.fraction() < FORGOTTEN_SHARE,
    step,
    write: async (run) => {
      await step();
      const fate = random.fraction();
      if (fate < UNAVAILABLE_SHARE) throw new StoreUnavailable('no quorum');
      if (fate < UNAVAILABLE_SHARE + UNKNOWN_SHARE) {
        const how = random.fraction();
        if (how < DONE_SHARE) run();
        else if (how < DONE_SHARE + DONE_LATER_SHARE) later(random.below(LATE_MS_MAX), run);
        await step();
        throw new StoreUnavailable('no answer', { outcomeUnknown: !has('unknown-told-as-refused') });
      }
      const result = run();
      await step();
      return result;
    },
    spread: (from, show) => {
      for (const view of views) {
        if (view === from) show(view);
        else later(random.below(SIMULATED_LAG_MS_MAX), () => show(view));
      }
    },
  };
}
