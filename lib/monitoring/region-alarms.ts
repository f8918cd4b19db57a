/**
 * Alarms on each region's availability from the internet. In each alarm, `article` is the title and `which` is a name
 * suffix.
 */

import type { Construct } from 'constructs';
import { ROUTE_53_METRICS_REGION } from '../../regions/aws-facts.ts';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { checkRegion } from '../edge/public-names.ts';
import type { Alarms } from './alarms.ts';

export { ROUTE_53_METRICS_REGION };

/** The slower, cheaper interval is enough, because this check does not affect routing. */
const HEALTH_CHECK_INTERVAL_SECONDS = 30;

interface RegionAlarmsOptions {
  readonly environment: Environment;
  /** The region of the alarms. */
  readonly region: Pick<Region, 'name'>;
  /** The health check that controls routing to this region. Undefined if the region serves no clients. */
  readonly ownCheckId: string | undefined;
}

/**
 * Adds a health check alarm for each region that serves clients. Only us-east-1 has the metrics, so this function does
 * nothing in other regions. An environment that does not use us-east-1 gets a `RegionAlarmsStack` there.
 * Resources: an extra health check for each monitored region other than us-east-1. Such a region already has a health
 * check for DNS routing, but the alarm cannot refer to it, because that region's stack may not be deployed yet.
 */
export function addRegionAlarms(
  scope: Construct,
  alarms: Alarms,
  { environment, region, ownCheckId }: RegionAlarmsOptions,
): void {
  if (region.name !== ROUTE_53_METRICS_REGION) return;
  for (const monitored of servingRegions(environment)) {
    const checkId =
      monitored.name === region.name && ownCheckId !== undefined
        ? ownCheckId
        : checkRegion(scope, `CheckOf${monitored.name}`, {
            environment,
            name: environment.accountsName,
            region: monitored,
            everySeconds: HEALTH_CHECK_INTERVAL_SECONDS,
          });
    alarms.add(`Silent${monitored.name}`, {
      article: 'Region health check is failing',
      which: monitored.name,
      metric: {
        namespace: 'AWS/Route53',
        name: 'HealthCheckStatus',
        statistic: 'Minimum',
        dimensions: { HealthCheckId: checkId },
      },
      when: 'below',
      threshold: 1,
      periods: 2,
      missing: 'breaching',
    });
  }
}
