/** Alarms for a region's Aurora cluster. Both regions have the same ones, because either may have the writer. */

import { HOUR_SECONDS } from '../../app/platform/durations.ts';
import { servingRegions } from '../../regions/derived.ts';
import { MYSQL_CONNECTIONS_MAX } from '../../regions/rules/store.ts';
import type { Environment } from '../../regions/schema.ts';
import { metricsNamespace } from '../model/names.ts';
import type { Aurora } from '../mysql/aurora.ts';
import type { AlarmProps, Alarms, Metric } from './alarms.ts';

/** Writes get 503 once a reader is this far behind. */
const LAG_MS_MAX = 1000;
const LAG_ALARM = { article: 'MySQL replica lag is high', when: 'above', threshold: LAG_MS_MAX, periods: 3 } as const;
/** Above this, one instance could not carry the load of both. */
const CPU_PERCENT_MAX = 50;
const LOCAL_BYTES_FREE_MIN = 5 * 2 ** 30;
/** The cluster volume grows by itself. This is far above the expected size, so it indicates that pruning has stopped. */
const VOLUME_BYTES_MAX = 500 * 2 ** 30;

export function addMysqlAlarms(alarms: Alarms, aurora: Aurora, environment: Environment): void {
  const metric = metricsOf({ DBClusterIdentifier: aurora.clusterName });
  // Webheads and token servers report this, so it also covers the dbwriters and the link between the regions.
  alarms.add('MysqlWriter', {
    article: 'MySQL writer is unreachable',
    metric: { namespace: metricsNamespace(environment), name: 'ProcessesWithoutWriter', statistic: 'Sum' },
    when: 'above',
    threshold: 0,
    periods: 2,
  });
  // Only the region without the writer publishes this metric.
  if (servingRegions(environment).length > 1)
    alarms.add('MysqlGlobalLag', { ...LAG_ALARM, which: 'between regions', metric: metric('AuroraGlobalDBRPOLag') });
  alarms.add('MysqlVolume', {
    article: 'MySQL storage usage is high',
    which: 'cluster volume',
    metric: metric('VolumeBytesUsed'),
    when: 'above',
    threshold: VOLUME_BYTES_MAX,
    periods: 1,
    periodSeconds: HOUR_SECONDS,
    missing: 'ignore',
  });
  for (const [index, name] of aurora.instanceNames.entries()) {
    for (const [id, alarm] of Object.entries(instanceAlarms(name))) alarms.add(`Mysql${index + 1}${id}`, alarm);
  }
}

/** The alarms of the DB instance named `which`, keyed by the suffix of their construct IDs. */
export function instanceAlarms(which: string) {
  const metric = metricsOf({ DBInstanceIdentifier: which });
  return {
    Lag: { ...LAG_ALARM, which, metric: metric('AuroraReplicaLag') },
    Down: {
      article: 'MySQL instance is down',
      which,
      metric: metric('EngineUptime'),
      when: 'below',
      threshold: 1,
      periods: 5,
      missing: 'breaching',
    },
    Cpu: {
      article: 'MySQL CPU is high',
      which,
      metric: metric('CPUUtilization'),
      when: 'above',
      threshold: CPU_PERCENT_MAX,
      periods: 15,
    },
    Connections: {
      article: 'MySQL connection count is high',
      which,
      metric: metric('DatabaseConnections'),
      when: 'above',
      threshold: 0.8 * MYSQL_CONNECTIONS_MAX,
      periods: 3,
    },
    LocalStorage: {
      article: 'MySQL storage usage is high',
      which,
      metric: metric('FreeLocalStorage'),
      when: 'below',
      threshold: LOCAL_BYTES_FREE_MIN,
      periods: 5,
    },
  } satisfies Record<string, AlarmProps>;
}

function metricsOf(dimensions: Readonly<Record<string, string>>): (name: string) => Metric {
  return (name) => ({ namespace: 'AWS/RDS', name, statistic: 'Average', dimensions });
}
