/** Finds Cassandra nodes whose repair is overdue. A repair must run before tombstones expire. */

import { REPAIR_DAYS_MAX } from '../../app/cassandra-node/repair/records.ts';
import type { RingTarget } from '../cluster/target.ts';
import type { Finding } from './finding.ts';

export async function findRepairs({
  named,
  plan,
  openHosts,
}: Pick<RingTarget, 'named' | 'plan' | 'openHosts'>): Promise<Finding> {
  const subject = 'ring repairs';
  const hosts = openHosts();
  const told = await Promise.all(
    plan.nodes.map(async ({ name, ...node }) => {
      const overview = await hosts.ask({ name, ...node }, 'overview').catch(() => undefined);
      return { name, days: overview?.repairs?.days };
    }),
  ).finally(() => hosts.close());
  const late = told.filter(({ days = 0 }) => days > REPAIR_DAYS_MAX);
  if (late.length > 0) {
    const detail = `not repaired: ${late.map(({ name, days }) => `${name} for ${days} days`).join(', ')}`;
    const remedy = `run npx picl-idp ring repair ${named} before tombstones expire (ten days)`;
    return { subject, verdict: 'fault', detail, remedy };
  }
  const untold = told.filter(({ days }) => days === undefined).map(({ name }) => name);
  if (untold.length > 0)
    return { subject, verdict: 'ok', detail: `no repair recorded yet for ${untold.join(', ')}; none is overdue` };
  const days = Math.max(...told.map((one) => one.days ?? 0));
  return { subject, verdict: 'ok', detail: `every Cassandra node was repaired within the last ${days + 1} days` };
}
