/** The operations whose speed depends on the host. On a local target, a request is judged by what it adds to them. */

import type { Traffic } from '../../../regions/criteria.ts';
import type { Period } from '../measurements.ts';
import { median } from '../median.ts';
import { type Evidence, formatNumber, slicesOf } from './evidence.ts';

interface Baseline {
  readonly name: string;
  /** The requests that perform the operation once. */
  readonly requests: readonly Traffic[];
  /** The time that their limits allow for the operation. The rest is what the service may add. */
  readonly allowanceMs: number;
  readonly samples: 'hashes' | 'signatures';
  readonly statistic: 'mean' | 'median';
  /** Added to the verdict. */
  readonly label: string;
}

const BASELINES: readonly Baseline[] = [
  {
    name: 'signature',
    requests: ['certificate'],
    allowanceMs: 1,
    samples: 'signatures',
    // One preemption lasts several signatures, and would raise a mean.
    statistic: 'median',
    label: 'a certificate is judged by what it adds to one RSA signature on this host',
  },
  {
    name: 'scrypt',
    requests: ['login', 'sign-up'],
    allowanceMs: 200,
    samples: 'hashes',
    statistic: 'mean',
    label: 'login and sign-up are judged by what they add to one scrypt on this host',
  },
];

/** Returns undefined if the request's limits apply as they are. */
export function baselineOf(request: string, { host }: Evidence): Baseline | undefined {
  return host && BASELINES.find(({ requests }) => requests.includes(request as Traffic));
}

/** Returns how long the operation took in these periods, or undefined if it was not measured in them. */
export function measureBaseline(
  { name, samples, statistic }: Baseline,
  { host, measurements, topology }: Evidence,
  periods: readonly Period[],
): { ms: number; text: string } | undefined {
  const slices = new Set(slicesOf(periods));
  // A rehearsal's instances have priority over this command, so its operations wait longer than the service's do.
  const time = topology === undefined ? 'elapsedMs' : 'cpuMs';
  const times = (host?.[samples] ?? [])
    .filter(({ at }) => slices.has(Math.floor(at / measurements.sliceSeconds)))
    .map((sample) => sample[time]);
  if (times.length === 0) return undefined;
  const ms = statistic === 'median' ? median(times) : times.reduce((sum, value) => sum + value, 0) / times.length;
  return { ms, text: `${name} ${formatNumber(ms)} ms (${statistic} of ${formatNumber(times.length)})` };
}
