/** Publishes the CloudWatch metrics behind a box's alarms. */

import { statfs } from 'node:fs/promises';
import { timeoutOptions, withClient } from '../../platform/aws/aws.ts';
import type { Log } from '../../platform/log/log.ts';
import { BOX_METRICS, type MaintenanceConfig } from './config.ts';

/** Longer than the heartbeat's own checks may take. */
const HEARTBEAT_TIMEOUT_MS = 15_000;

export async function putMetrics(config: MaintenanceConfig, values: Readonly<Record<string, number>>): Promise<void> {
  const { CloudWatchClient, PutMetricDataCommand } = (await import('@aws-sdk/client-cloudwatch')).default;
  const put = new PutMetricDataCommand({
    Namespace: config.MAINTENANCE_METRICS_NAMESPACE,
    MetricData: Object.entries(values).map(([MetricName, Value]) => ({ MetricName, Value })),
  });
  await withClient(new CloudWatchClient({ region: config.MAINTENANCE_REGION }), (client) =>
    client.send(put, timeoutOptions()),
  );
}

/** The heartbeat covers every service. Requesting it at the public URL adds the DNS record, Caddy and the certificate. */
export async function reportHealth(config: MaintenanceConfig, log: Log): Promise<void> {
  const problem = await fetch(config.MAINTENANCE_HEARTBEAT_URL, { signal: AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS) })
    .then(async (response) => (response.ok ? undefined : `${response.status} ${await response.text()}`))
    .catch((error: Error) => String(error.cause ?? error));
  if (problem !== undefined) log.error({ reason: problem }, 'the box is unhealthy');
  const { blocks, bavail } = await statfs(config.MAINTENANCE_DATA_FOLDER);
  await putMetrics(config, {
    [BOX_METRICS.healthy]: problem === undefined ? 1 : 0,
    [BOX_METRICS.diskUsed]: 100 * (1 - bavail / blocks),
  });
}
