/**
 * `picl-idp doctor` check that the metrics behind CloudWatch alarms exist. An alarm with a wrong metric name or
 * dimension never fires.
 */

import type { CloudWatchClient, Metric, MetricAlarm } from '@aws-sdk/client-cloudwatch';
import { bounded, using } from '../../app/cli/aws.ts';
import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { type Check, checkEach, type Finding } from './finding.ts';
import { findZoneCounts } from './zone-counts.ts';

/**
 * Metrics that are published for as long as their resource exists. Others, such as error counts, are absent in a
 * healthy system.
 */
const ALWAYS_PUBLISHED: readonly string[] = [
  'CPUUtilization',
  'CertificateDays',
  'ClusterStatus.red',
  'DaysToExpiry',
  'FreeStorageSpace',
  'GroupDesiredCapacity',
  'GroupInServiceInstances',
  'GroupMinSize',
  'HealthCheckStatus',
  'HealthyHostCount',
  'NodeWell',
  'NumberOfBackupJobsCompleted',
  'OldestWait',
  'StatusCheckFailed',
  'VolumeQueueLength',
  'VolumeUsedPercent',
];

export const alarmsCheck: Check = {
  name: 'alarms',
  async run({ environment, stacks }) {
    const alarmed = stacks.filter((stack) => resourcesOf([stack], 'AWS::CloudWatch::Alarm').length > 0);
    const { CloudWatchClient } = (await import('@aws-sdk/client-cloudwatch')).default;
    return checkEach(alarmed, {
      subject: subjectOf,
      find: ({ region }) =>
        using(new CloudWatchClient({ region }), (client) =>
          checkAlarms(client, { region, prefix: `${environment.name} ${region} / ` }),
        ),
    });
  },
};

async function checkAlarms(
  client: CloudWatchClient,
  { region, prefix }: { readonly region: string; readonly prefix: string },
): Promise<readonly Finding[]> {
  const subject = subjectOf({ region });
  const metrics = (await readAlarms(client, prefix)).flatMap(metricsOf);
  if (metrics.length === 0) return [{ subject, verdict: 'ok', detail: 'not deployed yet' }];
  const watched = metrics.filter(({ MetricName: name = '' }) => ALWAYS_PUBLISHED.includes(name));
  const missing: Metric[] = [];
  // Sequential, to avoid API throttling.
  for (const metric of watched) if (!(await isPublished(client, metric))) missing.push(metric);
  const sent: Finding =
    missing.length === 0
      ? { subject, verdict: 'ok', detail: `${watched.length} metrics are published` }
      : { subject, verdict: 'cannot-tell', detail: `no data yet for ${countByName(missing)}` };
  return [sent, ...(await findZoneCounts(client, { region, metrics: watched }))];
}

async function readAlarms(client: CloudWatchClient, prefix: string): Promise<readonly MetricAlarm[]> {
  const { paginateDescribeAlarms } = (await import('@aws-sdk/client-cloudwatch')).default;
  const alarms: MetricAlarm[] = [];
  for await (const page of paginateDescribeAlarms({ client }, { AlarmNamePrefix: prefix }, bounded())) {
    alarms.push(...(page.MetricAlarms ?? []));
  }
  return alarms;
}

function metricsOf({ Namespace, MetricName, Dimensions, Metrics = [] }: MetricAlarm): readonly Metric[] {
  if (MetricName !== undefined) return [{ Namespace, MetricName, Dimensions }];
  return Metrics.flatMap(({ MetricStat: stat }) => stat?.Metric ?? []);
}

async function isPublished(
  client: CloudWatchClient,
  { Namespace, MetricName, Dimensions = [] }: Metric,
): Promise<boolean> {
  const { ListMetricsCommand } = (await import('@aws-sdk/client-cloudwatch')).default;
  const list = new ListMetricsCommand({
    Namespace,
    MetricName,
    Dimensions: Dimensions.map(({ Name, Value }) => ({ Name, Value })),
  });
  const { Metrics: found = [] } = await client.send(list, bounded());
  // ListMetrics also returns metrics with additional dimensions, which the alarm does not match.
  return found.some(({ Dimensions: dimensions = [] }) => dimensions.length === Dimensions.length);
}

function countByName(metrics: readonly Metric[]): string {
  const names = Map.groupBy(metrics, ({ Namespace, MetricName }) => `${Namespace} ${MetricName}`);
  return [...names].map(([name, of]) => `${name} (${of.length} x)`).join(', ');
}

function subjectOf({ region }: Pick<AssembledStack, 'region'>): string {
  return `alarms ${region}`;
}
