/** Test cases for the `picl-idp doctor` checks on alarm metrics and per-zone healthy host counts. */

import { CloudWatchClient, PutMetricAlarmCommand, PutMetricDataCommand } from '@aws-sdk/client-cloudwatch';
import { describe, expect, test } from '@jest/globals';
import { CfnAlarm } from 'aws-cdk-lib/aws-cloudwatch';
import { alarmsCheck } from '../../../cli/doctor/alarms.ts';
import type { Finding } from '../../../cli/doctor/finding.ts';
import { found, REGION, stacksWith } from '../../support/cli/checks.ts';

/** The calling test file must start moto and reset it before each test. */
export function alarmsCases(): void {
  describe('alarms', () => {
    const stacks = stacksWith({
      'prod-us-east-1-monitoring': (stack) =>
        void new CfnAlarm(stack, 'Any', { comparisonOperator: 'GreaterThanThreshold', evaluationPeriods: 1 }),
    });
    const zoneDimensions = (zone?: string) => [
      { Name: 'LoadBalancer', Value: 'app/webheads/1' },
      { Name: 'TargetGroup', Value: 'targetgroup/webheads/1' },
      ...(zone === undefined ? [] : [{ Name: 'AvailabilityZone', Value: zone }]),
    ];
    const Namespace = 'AWS/ApplicationELB';
    const MetricName = 'HealthyHostCount';

    /** Creates alarms for two zones, publishes the total and per-zone host counts, and runs the check. */
    async function checkWithCounts(hostCounts: Readonly<Record<string, number>>): Promise<readonly Finding[]> {
      const client = new CloudWatchClient({ region: REGION });
      const rule = { EvaluationPeriods: 1, Period: 60, Threshold: 1, Statistic: 'Minimum' } as const;
      for (const zone of ['us-east-1a', 'us-east-1b']) {
        const AlarmName = `prod us-east-1 / No healthy webhead in a zone / ${zone}`;
        const metric = {
          Namespace,
          MetricName,
          Dimensions: zoneDimensions(zone),
          ComparisonOperator: 'LessThanThreshold',
        } as const;
        await client.send(new PutMetricAlarmCommand({ AlarmName, ...rule, ...metric }));
      }
      const MetricData = Object.entries(hostCounts).map(([zone, Value]) => ({
        MetricName,
        Value,
        Dimensions: zoneDimensions(zone === 'all' ? undefined : zone),
        Timestamp: new Date(Date.now() - 60_000),
      }));
      if (MetricData.length > 0) await client.send(new PutMetricDataCommand({ Namespace, MetricData }));
      client.destroy();
      return found(alarmsCheck, stacks);
    }

    test('pass if none is deployed yet', async () =>
      expect(await found(alarmsCheck, stacks)).toEqual([
        { subject: 'alarms us-east-1', verdict: 'ok', detail: 'not deployed yet' },
      ]));

    test('are reported if their metrics have no data', async () =>
      expect(await checkWithCounts({})).toMatchObject([
        { verdict: 'cannot-tell', detail: 'no data yet for AWS/ApplicationELB HealthyHostCount (2 x)' },
        { subject: 'zones of balancers us-east-1', verdict: 'cannot-tell' },
      ]));

    test('pass if each zone reports only its own hosts', async () =>
      expect(await checkWithCounts({ all: 4, 'us-east-1a': 2, 'us-east-1b': 2 })).toMatchObject([
        { verdict: 'ok', detail: '2 metrics are published' },
        { verdict: 'ok', detail: 'healthy instances are counted per Availability Zone' },
      ]));

    test('fail if each zone reports the hosts of all zones', async () =>
      expect(await checkWithCounts({ all: 4, 'us-east-1a': 4, 'us-east-1b': 4 })).toMatchObject([
        { verdict: 'ok' },
        {
          verdict: 'fault',
          detail: 'every Availability Zone reports all 4 instances, so no alarm fires when one zone has none',
        },
      ]));
  });
}
