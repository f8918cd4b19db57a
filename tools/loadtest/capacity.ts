/** Extrapolates from a load test how many users the target serves, what limits that number, and what they cost. */

import { explain } from '../../app/platform/text/explain.ts';
import { TARGET_UTILIZATION } from '../../cli/cost/assumptions.ts';
import { criteriaOf } from '../../regions/criteria.ts';
import { MIXES, type MixName } from '../../regions/traffic.ts';
import type { Capacity, JudgedCriterion } from './result.ts';
import type { BusyCores, Target } from './targets/target.ts';
import { formatNumber } from './verdict/evidence.ts';

/** The users whose busiest hour is the full load (scale 1), in either mix. */
export const USERS_AT_FULL_LOAD = criteriaOf('accounts')[0]?.count ?? 0;
const TEST_ROLES = ['generator', 'mail-sink'];
const ROUND_DOWN = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 2, roundingMode: 'floor' });

export interface CapacityRun {
  readonly mixName: MixName;
  readonly scale: number;
  readonly cpu: readonly BusyCores[];
  readonly criteria: readonly JudgedCriterion[];
  /** The names of the requests that were sent. */
  readonly requestNames: readonly string[];
}

/** Assumes that use grows in proportion to the users. Fixed overhead therefore makes a light run underestimate. */
export function estimateCapacity(run: CapacityRun, hostCores: number | undefined): Capacity {
  const { mixName: mix, scale, criteria, requestNames } = run;
  const usersSent = Math.round(scale * USERS_AT_FULL_LOAD);
  const samples = run.cpu.filter(({ role }) => !TEST_ROLES.includes(role));
  const usage = [...Map.groupBy(samples, ({ role }) => role)].flatMap(([role, group]) => {
    const shares = group.flatMap(({ utilization }) => utilization ?? []);
    const name = hostCores === undefined ? `the CPU of the busiest ${role} instance` : `the one thread of ${role}`;
    return shares.length === 0 ? [] : { name, utilization: Math.max(...shares) };
  });
  const usedCores = samples.reduce((sum, { cores }) => sum + cores, 0);
  if (hostCores !== undefined) usage.push({ name: `the ${hostCores} cores`, utilization: usedCores / hostCores });
  const limits = usage
    .filter(({ utilization }) => utilization > 0)
    .sort((left, right) => right.utilization - left.utilization)
    .map((limit) => {
      const users = ROUND_DOWN.format((usersSent * TARGET_UTILIZATION) / limit.utilization);
      return { ...limit, users: Number(users.replaceAll(',', '')) };
    });
  const notSent = Object.keys(mix === '2013' ? {} : MIXES[mix].requests).filter((name) => !requestNames.includes(name));
  const verdictOf = (kind: 'errors' | 'latency') => criteria.find(({ id }) => id === criteriaOf(kind)[0]?.id)?.verdict;
  const [whyUnknown = null] = [
    verdictOf('errors') !== 'pass' && 'the run did not pass the criterion for errors',
    verdictOf('latency') === 'fail' && 'the run missed its latency limits',
    limits.length === 0 && 'only a box, or an environment on AWS in a step of over five minutes, shows its CPU limits',
  ].filter((reason) => reason !== false);
  const users = whyUnknown === null ? (limits[0]?.users ?? null) : null;
  const storedGb = notSent.length > 0 ? 0 : ((users ?? 0) * MIXES[mix].storedBytesPerUser) / 1e9;
  return { mix, usersSent, users, whyUnknown, limits, notSent, storedGb, price: null };
}

/** Adds the price. A failure is only logged, so that the run's result is not lost. */
export async function withPrice(capacity: Capacity, target: Target, log: (line: string) => void): Promise<Capacity> {
  if (!capacity.users) return capacity;
  log(`pricing ${formatNumber(capacity.users)} users`);
  try {
    const { priceUsers } = await import('./variants.ts');
    return { ...capacity, price: priceUsers(target, { ...capacity, users: capacity.users }) };
  } catch (error) {
    log(`the users could not be priced: ${explain(error)}`);
    return capacity;
  }
}

/** Returns the answer as sentences, the most important first. */
export function describeCapacity(capacity: Capacity): readonly string[] {
  const { mix, usersSent, users, whyUnknown, limits, notSent, storedGb, price } = capacity;
  const mixText = { today: "today's mix", mozilla: "today's mix and Mozilla's population", 2013: 'the 2013 mix' }[mix];
  const sent = `the busiest hour of ${formatNumber(usersSent)} users`;
  if (users === null) return [`No capacity estimate: ${whyUnknown}. The run sent ${sent}, with ${mixText}.`];
  return [
    `This target serves about ${formatNumber(users)} users with ${mixText}. The limit is ${limits[0]?.name}.`,
    `That is extrapolated to ${100 * TARGET_UTILIZATION} % utilization from ${sent}.`,
    notSent.length > 0 && `It leaves out the requests that this target could not receive: ${notSent.join(', ')}.`,
    storedGb > 0 && `Their Sync data needs about ${formatNumber(storedGb)} GB of disk.`,
    price !== null &&
      `A thousand users cost $${price.dollarsPerThousandUsers.toFixed(2)} a month: $${formatNumber(price.dollarsAMonth)} for ${price.of}.`,
  ].filter((sentence) => sentence !== false);
}
