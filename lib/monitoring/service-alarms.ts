/** Alarms for a region's stateless services, each of which is a cluster of instances behind a load balancer. */

import { DAY_SECONDS } from '../../app/platform/durations.ts';
import type { ClusterSize, Zone } from '../../regions/schema.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Alarms, Metric } from './alarms.ts';

/** The threshold for the share of 5xx responses. */
const ERROR_PERCENT_MAX = 1;
/** The p99 latency threshold for each role. */
const P99_SECONDS_MAX: Readonly<Record<string, number>> = {
  webhead: 1,
  keysigner: 0.25,
  dbwriter: 0.75,
  tokenserver: 1,
  // The last request of a large batch commits thousands of records.
  syncstorage: 2,
};
/** The services' display names. They must not change, because logical IDs are derived from them. */
const DISPLAY_NAMES: Readonly<Record<string, string>> = {
  webhead: 'Webhead',
  keysigner: 'Keysigner',
  dbwriter: 'Dbwriter',
  tokenserver: 'Token server',
  syncstorage: 'Sync storage server',
};
/** Above this utilization of the vCPUs that a service can use, the remaining zones could not absorb a zone outage. */
const CPU_PERCENT_MAX = 65;
const CERTIFICATE_DAYS_MIN = 21;

interface ClusterAlarmsOptions {
  readonly zones: readonly Zone[];
  readonly size: ClusterSize;
  /** Whether a web ACL responds with 503, which must not count as an error and roll back a release. @default false */
  readonly throttlesWith503?: boolean;
}

/** Adds alarms on a cluster's responses, load balancer, instances and certificate. */
export function addClusterAlarms(alarms: Alarms, cluster: Cluster, options: ClusterAlarmsOptions): void {
  addResponseAlarms(alarms, cluster, options);
  addZoneAlarms(alarms, cluster, options);
  addCapacityAlarms(alarms, cluster, options.size);
  const { role } = cluster.plan;
  addCertificateAlarm(alarms, `${idPrefix(cluster)}CertificateOld`, {
    nameSuffix: role,
    certificateArn: cluster.balancer.certificateArn,
  });
  const { ecdsaCertificateArn: certificateArn } = cluster.balancer;
  if (certificateArn !== undefined)
    addCertificateAlarm(alarms, `${idPrefix(cluster)}EcdsaCertificateOld`, {
      nameSuffix: `${role} ECDSA`,
      certificateArn,
    });
}

/** Adds an alarm for a certificate that ACM has not renewed in time. */
export function addCertificateAlarm(
  alarms: Alarms,
  id: string,
  { nameSuffix, certificateArn }: { readonly nameSuffix: string; readonly certificateArn: string },
): void {
  alarms.add(id, {
    title: 'ACM certificate expires soon',
    nameSuffix,
    metric: {
      namespace: 'AWS/CertificateManager',
      name: 'DaysToExpiry',
      statistic: 'Minimum',
      dimensions: { CertificateArn: certificateArn },
    },
    when: 'below',
    threshold: CERTIFICATE_DAYS_MIN,
    periods: 1,
    periodSeconds: DAY_SECONDS,
    // ACM stops publishing the metric when the certificate expires, and the alarm must keep firing then.
    treatMissingData: 'ignore',
  });
}

function addResponseAlarms(alarms: Alarms, cluster: Cluster, { throttlesWith503 }: ClusterAlarmsOptions): void {
  const name = displayName(cluster);
  const { role } = cluster.plan;
  const metric = (metricName: string, statistic: string) => balancerMetric(cluster, metricName, statistic);
  // Exclude Route 53 health checks, which use a separate target group. In a quiet region they outnumber client
  // requests.
  const clientMetric = (metricName: string) =>
    balancerMetric(cluster, metricName, 'Sum', { TargetGroup: cluster.balancer.targetGroupFullName });
  const balancerErrors: Readonly<Record<string, Metric>> = throttlesWith503
    ? {
        internal: metric('HTTPCode_ELB_500_Count', 'Sum'),
        gateway: metric('HTTPCode_ELB_502_Count', 'Sum'),
        timeout: metric('HTTPCode_ELB_504_Count', 'Sum'),
      }
    : { balancer: metric('HTTPCode_ELB_5XX_Count', 'Sum') };
  // `RequestCount` omits requests that failed before a target was chosen, so it has no data if all of them do.
  const withBalancerErrors = (first: string) =>
    [first, ...Object.keys(balancerErrors)].map((id) => `FILL(${id}, 0)`).join(' + ');
  alarms.add(`${idPrefix(cluster)}Fail`, {
    title: `${name} 5xx rate is high`,
    metric: {
      expression: `100 * (${withBalancerErrors('target')}) / (${withBalancerErrors('requests')})`,
      label: '5xx responses (%)',
      of: {
        target: clientMetric('HTTPCode_Target_5XX_Count'),
        ...balancerErrors,
        requests: clientMetric('RequestCount'),
      },
    },
    when: 'above',
    threshold: ERROR_PERCENT_MAX,
    periods: 3,
    outOf: 5,
  });
  alarms.add(`${idPrefix(cluster)}Slow`, {
    title: `${name} latency is high`,
    metric: metric('TargetResponseTime', 'p99'),
    when: 'above',
    threshold: P99_SECONDS_MAX[role] ?? 1,
    periods: 5,
  });
  alarms.add(`${idPrefix(cluster)}TurnedAway`, {
    title: 'Load balancer is rejecting connections',
    nameSuffix: role,
    metric: metric('RejectedConnectionCount', 'Sum'),
    when: 'above',
    threshold: 0,
    periods: 3,
  });
}

/**
 * Adds an alarm for each zone that fires if the zone has no healthy instance. Does nothing if the cluster's minimum
 * size is smaller than the number of zones.
 */
function addZoneAlarms(alarms: Alarms, cluster: Cluster, { zones, size }: ClusterAlarmsOptions): void {
  if (size.machinesMin < zones.length) return;
  const name = displayName(cluster);
  for (const { id: zoneId, name: zoneName, slot } of zones) {
    alarms.add(`${idPrefix(cluster)}GoneInSlot${slot}`, {
      title: `No healthy ${name.toLowerCase()} in a zone`,
      nameSuffix: zoneId,
      metric: balancerMetric(cluster, 'HealthyHostCount', 'Minimum', {
        TargetGroup: cluster.balancer.targetGroupFullName,
        AvailabilityZone: zoneName,
      }),
      when: 'below',
      threshold: 1,
      periods: 5,
      treatMissingData: 'breaching',
    });
  }
}

function addCapacityAlarms(alarms: Alarms, cluster: Cluster, { machinesMax }: ClusterSize): void {
  const { role } = cluster.plan;
  const dimensions = { AutoScalingGroupName: cluster.groupName };
  const groupMetric = (metricName: string): Metric => ({
    namespace: 'AWS/AutoScaling',
    name: metricName,
    statistic: 'Minimum',
    dimensions,
  });
  alarms.add(`${idPrefix(cluster)}TooFew`, {
    title: 'Auto Scaling group is below minimum size',
    nameSuffix: role,
    metric: {
      expression: 'least - running',
      label: 'missing instances',
      of: { least: groupMetric('GroupMinSize'), running: groupMetric('GroupInServiceInstances') },
    },
    when: 'above',
    threshold: 0,
    periods: 10,
    treatMissingData: 'breaching',
  });
  // A group of a fixed size is always at its maximum, so its CPU is monitored instead.
  if (cluster.scalesWithLoad) {
    alarms.add(`${idPrefix(cluster)}AtLargest`, {
      title: 'Auto Scaling group is at maximum size',
      nameSuffix: role,
      metric: groupMetric('GroupInServiceInstances'),
      when: 'above',
      threshold: machinesMax - 1,
      periods: 15,
    });
    return;
  }
  alarms.add(`${idPrefix(cluster)}Busy`, {
    title: 'Service CPU is high',
    nameSuffix: role,
    metric: { namespace: 'AWS/EC2', name: 'CPUUtilization', statistic: 'Average', dimensions },
    when: 'above',
    threshold: CPU_PERCENT_MAX * cluster.usableCpuShare,
    periods: 10,
  });
}

function balancerMetric(
  { balancer }: Cluster,
  name: string,
  statistic: string,
  dimensions: Readonly<Record<string, string>> = {},
): Metric {
  return {
    namespace: 'AWS/ApplicationELB',
    name,
    statistic,
    dimensions: { LoadBalancer: balancer.fullName, ...dimensions },
  };
}

/** The service's name in alarm titles. */
function displayName({ plan: { role } }: Cluster): string {
  return DISPLAY_NAMES[role] ?? role;
}

/** The prefix of the alarms' construct IDs, for example `Tokenservers`. */
function idPrefix({ plan: { role } }: Cluster): string {
  const name = DISPLAY_NAMES[role];
  return name === undefined ? role : `${name.replaceAll(' ', '')}s`;
}
