/** The rules for how many samples a load test needs before it judges a percentile. */

import { type Step, totalSeconds } from '../../../app/loadtest/plan.ts';
import { criteriaOf, type Traffic } from '../../../regions/criteria.ts';

const MEDIAN_SAMPLES_MIN = 30;
/**
 * A higher percentile needs this many samples beyond it. By the rule of three, the slowest sample then exceeds the true
 * percentile with 95 % confidence, so the run has seen the tail that it judges.
 */
const TAIL_SAMPLES_MIN = 3;

/** Returns 30 for the median, 60 for p95, 300 for p99 and 3,000 for p99.9. */
export function samplesNeeded(percentile: number): number {
  return Math.max(MEDIAN_SAMPLES_MIN, Math.round(TAIL_SAMPLES_MIN / (1 - percentile / 100)));
}

/**
 * Says how long the run must be to give each median of the latency criterion enough samples. Returns false if it is
 * long enough.
 * @param judgedSeconds the time of the sustained step that is free of faults. @default the whole step
 */
export function describeShortRun(steps: readonly Step[], judgedSeconds?: number): string | false {
  const sustained = steps.find(({ kind }) => kind === 'sustained');
  if (sustained === undefined) return false;
  const names = Object.keys(criteriaOf('latency')[0]?.limits ?? {}) as Traffic[];
  const rates = Object.entries(sustained.rates).filter(([name, rate]) => names.includes(name as Traffic) && rate > 0);
  const neededSeconds = Math.ceil(Math.max(0, ...rates.map(([, rate]) => MEDIAN_SAMPLES_MIN / rate)));
  if (neededSeconds <= (judgedSeconds ?? sustained.seconds)) return false;
  const need = `${MEDIAN_SAMPLES_MIN} samples for each median need ${neededSeconds} s of sustained load`;
  if ((judgedSeconds ?? sustained.seconds) < sustained.seconds) return `${need} without a fault`;
  // The margin of 5 % covers the rounding of steps to whole slices.
  const runSeconds = (1.05 * neededSeconds * totalSeconds(steps)) / sustained.seconds;
  return `${need} (--for ${runSeconds <= 120 ? `${Math.ceil(runSeconds)}s` : `${Math.ceil(runSeconds / 60)}m`})`;
}
