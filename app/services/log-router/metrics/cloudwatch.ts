/** A minimal CloudWatch client for PutMetricData. */

import type { PutMetrics } from './send-metrics.ts';

const REQUEST_TIMEOUT_MS = 10_000;

export async function openCloudWatch({
  namespace: Namespace,
  region,
}: {
  readonly namespace: string;
  readonly region: string;
}): Promise<{ readonly put: PutMetrics; close(): void }> {
  const { default: sdk } = await import('@aws-sdk/client-cloudwatch');
  const client = new sdk.CloudWatchClient({ region, maxAttempts: 2 });
  return {
    put: async (data) => {
      const command = new sdk.PutMetricDataCommand({ Namespace, MetricData: [...data] });
      await client.send(command, { abortSignal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    },
    close: () => client.destroy(),
  };
}
