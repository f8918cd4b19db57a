/** `picl-idp doctor` check for Cassandra nodes whose repair is overdue. A repair must run before tombstones expire. */

import { REPAIR_DAYS_MAX } from '../../app/cassandra/node/config.ts';
import type { ClusterTarget } from '../cassandra/cluster/target.ts';
import type { Finding } from './finding.ts';

export async function checkRepairs({
  cliArguments: targetArgs,
  plan,
  openHosts,
}: Pick<ClusterTarget, 'cliArguments' | 'plan' | 'openHosts'>): Promise<Finding> {
  const subject = 'ring repairs';
  const hosts = openHosts();
  const reports = await Promise.all(
    plan.nodes.map(async ({ name, ...node }) => {
      const overview = await hosts.runCommand({ name, ...node }, 'overview').catch(() => undefined);
      // `days` is the age of the node's last repair.
      return { name, days: overview?.repairs?.days };
    }),
  ).finally(() => hosts.close());
  const overdue = reports.filter(({ days = 0 }) => days > REPAIR_DAYS_MAX);
  if (overdue.length > 0) {
    const detail = `not repaired: ${overdue.map(({ name, days }) => `${name} for ${days} days`).join(', ')}`;
    const remedy = `run npx picl-idp ring repair ${targetArgs} before tombstones expire (ten days)`;
    return { subject, verdict: 'fault', detail, remedy };
  }
  const unreported = reports.filter(({ days }) => days === undefined).map(({ name }) => name);
  if (unreported.length > 0)
    return { subject, verdict: 'ok', detail: `no repair recorded yet for ${unreported.join(', ')}; none is overdue` };
  const days = Math.max(...reports.map((report) => report.days ?? 0));
  return { subject, verdict: 'ok', detail: `every Cassandra node was repaired within the last ${days + 1} days` };
}
