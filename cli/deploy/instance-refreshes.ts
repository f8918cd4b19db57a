/** Watches and cancels the instance refreshes of Auto Scaling groups. */

import { AutoScaling, type InstanceRefresh } from '@aws-sdk/client-auto-scaling';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { poll } from '../../app/platform/concurrency/waiting.ts';
import type { Context } from './context.ts';

const POLL_INTERVAL_MS = 10_000;
const ACTIVE_STATES = ['Pending', 'InProgress', 'Baking', 'Cancelling', 'RollbackInProgress'];
/** A healthy instance boots, passes its checks and warms up in about five minutes. */
export const STALL_MINUTES = 15;

/** The highest percentage of each refresh that this run has seen, and since when. AWS does not report that time. */
const progressById = new Map<string | undefined, { readonly percentage: number; readonly since: number }>();

/** Call this regularly. @param now in ms since the epoch. */
export function isStalled(
  { InstanceRefreshId, PercentageComplete = 0, StartTime }: InstanceRefresh,
  now: number,
): boolean {
  let progress = progressById.get(InstanceRefreshId) ?? { percentage: 0, since: StartTime?.getTime() ?? now };
  if (PercentageComplete > progress.percentage) progress = { percentage: PercentageComplete, since: now };
  progressById.set(InstanceRefreshId, progress);
  return now - progress.since >= STALL_MINUTES * 60_000;
}

/**
 * Waits for a refresh that an operator has started. It could fail the stack's update, for which the release would then
 * be rolled back.
 * @throws Error if it is still running after `--update-timeout`.
 */
export async function waitForRefresh(context: Context, region: string, group: string): Promise<void> {
  const { options, reporter, services } = context;
  const cancel = `aws autoscaling cancel-instance-refresh --region ${region} --auto-scaling-group-name ${group}`;
  let isReported = false;
  const isIdle = async () => {
    if (!(await readActiveRefresh(region, group))) return true;
    if (!isReported) reporter.log(`waiting for the instance refresh of ${group}. If it is stuck, run ${cancel}`);
    isReported = true;
    return false;
  };
  const timeoutMs = options.updateTimeout * 60_000;
  if (!(await poll({ clock: services.clock, timeoutMs, intervalMs: POLL_INTERVAL_MS }, isIdle, Boolean)))
    throw new Error(`the instance refresh of ${group} is still running: wait for it or cancel it, and deploy again`);
}

/** The API cancels whichever refresh is active, so this does nothing if another one has started since. */
export async function cancelRefresh(region: string, refresh: InstanceRefresh): Promise<void> {
  const { AutoScalingGroupName = '', InstanceRefreshId } = refresh;
  if ((await readActiveRefresh(region, AutoScalingGroupName))?.InstanceRefreshId !== InstanceRefreshId) return;
  await withClient(new AutoScaling({ region }), (client) =>
    client.cancelInstanceRefresh({ AutoScalingGroupName }, timeoutOptions()),
  );
}

export async function readActiveRefresh(
  region: string,
  AutoScalingGroupName: string,
): Promise<InstanceRefresh | undefined> {
  const { InstanceRefreshes: [newest] = [] } = await withClient(new AutoScaling({ region }), (client) =>
    client.describeInstanceRefreshes({ AutoScalingGroupName }, timeoutOptions()),
  );
  return ACTIVE_STATES.includes(newest?.Status ?? '') ? newest : undefined;
}
