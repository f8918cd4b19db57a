/**
 * Plans the steps of a load test. The mix gives the rate of each scenario, and comes from the built-in traffic model or
 * from a `--mix` file. The profile varies the load over time, and the scale multiplies all rates.
 */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type Rates, SCENARIOS, type Step } from '../../app/loadtest/plan.ts';
import { decodeText, parseUserJson } from '../../app/platform/settings/user-json.ts';
import { criteriaOf, type Traffic } from '../../regions/criteria.ts';
import { MIXES, type MixName, type Population } from '../../regions/traffic.ts';
import { USERS_AT_FULL_LOAD } from './capacity.ts';

/** Selects one of the sets of required rates in regions/criteria.ts. */
type Level = 'sustained' | 'burst' | 'soak';

interface ProfileStep {
  readonly name: string;
  readonly kind: Step['kind'];
  readonly minutes: number;
  /** The fraction of the level's rates. @default 1 */
  readonly share?: number;
  /** @default sustained */
  readonly level?: Level;
}

/** The warm-up steps. They are long because Auto Scaling needs minutes to follow the load. */
const warmUp = (level: Level): readonly ProfileStep[] => [
  { name: 'warm-up 50 %', kind: 'warm-up', minutes: 3, share: 0.5, level },
  { name: 'warm-up', kind: 'warm-up', minutes: 7, level },
];
const SUSTAINED: ProfileStep = { name: 'sustained', kind: 'sustained', minutes: 30 };

export const PROFILES = {
  smoke: [
    { name: 'warm-up', kind: 'warm-up', minutes: 0.1, share: 0.5 },
    { ...SUSTAINED, minutes: 0.9 },
  ],
  ramp: [
    { name: 'warm-up', kind: 'warm-up', minutes: 1, share: 0.25 },
    ...[25, 50, 75].map(
      (percent) => ({ name: `${percent} %`, kind: 'ramp', minutes: 5, share: percent / 100 }) as const,
    ),
    { ...SUSTAINED, name: '100 %', minutes: 5 },
  ],
  sustained: [...warmUp('sustained'), SUSTAINED],
  burst: [...warmUp('sustained'), SUSTAINED, { name: 'burst', kind: 'burst', minutes: 5, level: 'burst' }],
  soak: [...warmUp('soak'), { name: 'soak', kind: 'sustained', minutes: 24 * 60, level: 'soak' }],
} as const satisfies Record<string, readonly ProfileStep[]>;
export type ProfileName = keyof typeof PROFILES;

/**
 * The length of a reporting interval (slice), by run duration. Longer runs use longer slices, so that even a 24-hour
 * run has only 1,440 slices.
 */
const SLICE_LENGTHS = [
  { upToSeconds: 60, seconds: 1 },
  { upToSeconds: 900, seconds: 5 },
  { upToSeconds: 14_400, seconds: 10 },
];
const LONGEST_SLICE_SECONDS = 60;
const RATE_MAX = 100_000;

export interface LoadOptions {
  readonly profile: ProfileName;
  readonly scale: number;
  /** The total duration. All steps scale proportionally. @default - the profile's own duration */
  readonly seconds?: number | undefined;
  /** Overrides the traffic model's sustained rates. */
  readonly mix?: Rates | undefined;
  /** The lowest rates of the sustained step. */
  readonly minRates?: Rates | undefined;
}

export function planSteps({ profile, scale, seconds, mix, minRates }: LoadOptions): {
  sliceSeconds: number;
  steps: readonly Step[];
} {
  const profileSteps: readonly ProfileStep[] = PROFILES[profile];
  const profileMinutes = profileSteps.reduce((sum, step) => sum + step.minutes, 0);
  const totalSeconds = seconds ?? 60 * profileMinutes;
  const sliceSeconds =
    SLICE_LENGTHS.find(({ upToSeconds }) => totalSeconds <= upToSeconds)?.seconds ?? LONGEST_SLICE_SECONDS;
  let minutesSoFar = 0;
  let slicesSoFar = 0;
  const steps = profileSteps.map(({ name, kind, share = 1, level = 'sustained', ...step }) => {
    minutesSoFar += step.minutes;
    // Round the step's end time instead of its length, so that rounding errors do not accumulate across steps.
    const slices = Math.max(1, Math.round((totalSeconds * minutesSoFar) / profileMinutes / sliceSeconds) - slicesSoFar);
    slicesSoFar += slices;
    const sustainedRates = trafficModel('sustained');
    const levelRates = trafficModel(level);
    const rates = SCENARIOS.map((scenario) => {
      const rate = (mix ?? sustainedRates)[scenario] ?? 0;
      // The mix contains sustained rates. For a burst or soak step, adjust them by the ratio of that level's rate
      // to the sustained rate in the traffic model.
      const stepRate = (rate * scale * share * (levelRates[scenario] ?? 1)) / (sustainedRates[scenario] ?? 1);
      return [scenario, Math.max(stepRate, kind === 'sustained' ? (minRates?.[scenario] ?? 0) : 0)] as const;
    });
    return { name, kind, seconds: slices * sliceSeconds, rates: Object.fromEntries(rates) };
  });
  return { sliceSeconds, steps };
}

/** Returns the default mix, in scenarios per second at scale 1. */
function trafficModel(level: Level): Rates {
  const requiredRate = (traffic: Traffic, rateLevel = level) => {
    const criterion = criteriaOf('rate').find((candidate) => candidate.traffic === traffic);
    if (criterion === undefined) throw new Error(`regions/criteria.ts has no rate for ${traffic}`);
    return (rateLevel === 'sustained' ? undefined : criterion[rateLevel]?.perSecond) ?? criterion.perSecond;
  };
  const logins = requiredRate('login', 'sustained');
  const tokens = requiredRate('sync-token');
  return {
    poll: requiredRate('poll'),
    certificate: requiredRate('certificate'),
    login: requiredRate('login'),
    'sign-up': requiredRate('sign-up'),
    // These ratios to logins come from Mozilla's production traffic.
    'password-change': 0.01 * logins,
    'password-reset': 0.03 * logins,
    // Subtract sign-ups, because each sign-up also requests a Sync token.
    'sync-returning': tokens - requiredRate('sign-up'),
    // regions/criteria.ts has no rates for the remaining scenarios, so these ratios are assumptions.
    'oauth-token': 0.1 * tokens,
    'sync-new': 0.02 * tokens,
    storage: 0.1 * tokens,
    'assertion-unreachable': 0.0025 * tokens,
    'assertion-malformed': 0.0025 * tokens,
    'assertion-expired': 0.0025 * tokens,
    'assertion-forged': 0.0025 * tokens,
  };
}

/** Returns today's mix in the busiest hour, in scenarios per second at scale 1. */
function ratesOfToday(name: MixName): Rates {
  const { devicesPerUser, peakToAverage, requests } = MIXES[name];
  const deviceDaysPerSecond = (USERS_AT_FULL_LOAD * devicesPerUser * peakToAverage) / 86_400;
  return Object.fromEntries(
    Object.entries(requests).map(([name, { perDeviceDay }]) => [name, perDeviceDay * deviceDaysPerSecond]),
  );
}

/** Resolves `--mix`: `2013`, `today` or a file. The default mix has no `mix`, and a file has no `mixName`. */
export async function chooseMix(text: string, population?: Population): Promise<{ mix?: Rates; mixName?: MixName }> {
  const name = text.trim().toLowerCase();
  if (population !== undefined && name !== 'today') throw new Error('--population needs --mix today');
  if (name === '2013') return { mixName: name };
  const mixName = population === 'mozilla' ? population : 'today';
  if (name === 'today') return { mixName, mix: ratesOfToday(mixName) };
  if (!existsSync(text)) throw new Error(`--mix: got "${text}", allowed: 2013, today or an existing JSON file`);
  return { mix: await readMix(text) };
}

export function totalRate(rates: Rates): number {
  return Object.values(rates).reduce((sum, rate) => sum + rate, 0);
}

/** Reads a JSON object of scenarios per second. @throws Error that names the file and the field */
export async function readMix(file: string): Promise<Rates> {
  try {
    const mix = parseUserJson(decodeText(await readFile(file)));
    if (typeof mix !== 'object' || mix === null || Array.isArray(mix))
      throw new Error('allowed: an object such as {"poll": 500}');
    for (const [name, rate] of Object.entries(mix)) {
      if (!SCENARIOS.some((scenario) => scenario === name))
        throw new Error(`got scenario "${name}", allowed: ${SCENARIOS.join(', ')}`);
      if (typeof rate !== 'number' || rate < 0 || rate > RATE_MAX)
        throw new Error(`${name}: got ${JSON.stringify(rate)}, allowed: a number from 0 to ${RATE_MAX}`);
    }
    if (totalRate(mix) === 0) throw new Error('no scenario has a rate above 0');
    return mix;
  } catch (cause) {
    throw new Error(`--mix ${file}`, { cause });
  }
}
