/** Reads the health of a region's log routers. CloudFormation replaces them without waiting for their health checks. */

import { ElasticLoadBalancingV2 } from '@aws-sdk/client-elastic-load-balancing-v2';
import { timeoutOptions, withClient } from '../../app/platform/aws.ts';
import { poll } from '../../app/platform/waiting.ts';
import { stackName } from '../../lib/names.ts';
import { resourcesOf } from '../topology/assembly.ts';
import { AUTO_SCALING_GROUP } from '../topology/instance-groups.ts';
import type { Context } from './context.ts';
import { readResources, readStacks } from './deployed-stacks.ts';

const POLL_MS = 10_000;
/** A new instance boots, attaches its volume and passes two health checks in about three minutes. */
export const ROUTER_BOOT_MS = 5 * 60_000;

/**
 * Counts the routers that are missing or not healthy. A box has none.
 * @param options.tolerated the count at which the wait ends early.
 */
export async function countUnhealthyRouters(
  { environment, services: { clock }, reporter }: Context,
  region: string,
  { tolerated = 0, waitMs = 0 } = {},
): Promise<number> {
  const [logs] = await readStacks(region, (name) => name === stackName(environment, { name: region }, 'logs'));
  // The routers of an image without that service get no settings, and stay idle.
  if (logs === undefined || !JSON.stringify(logs.template).includes('LOG_ROUTER_PORT')) return 0;
  const expected = resourcesOf([logs], AUTO_SCALING_GROUP).length;
  const [targetGroup] = await readResources(logs, 'AWS::ElasticLoadBalancingV2::TargetGroup');
  let isReported = false;
  const countUnhealthy = async () => {
    const { TargetHealthDescriptions: targets = [] } = await withClient(
      new ElasticLoadBalancingV2({ region }),
      (client) => client.describeTargetHealth({ TargetGroupArn: targetGroup?.PhysicalResourceId }, timeoutOptions()),
    );
    const healthy = targets.filter(({ TargetHealth }) => TargetHealth?.State === 'healthy').length;
    const unhealthy = Math.max(0, expected - healthy);
    if (!isReported && unhealthy > tolerated && waitMs > 0)
      reporter.log(`waiting for the log routers in ${region}: ${healthy} of ${expected} are healthy`);
    isReported = true;
    return unhealthy;
  };
  return poll({ clock, timeoutMs: waitMs, intervalMs: POLL_MS }, countUnhealthy, (count) => count <= tolerated);
}
