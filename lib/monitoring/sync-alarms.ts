/** Alarms for Sync storage. Its database has its own runbook entries, because it cannot fail over to another region. */

import type { Environment } from '../../regions/schema.ts';
import type { Aurora } from '../mysql/aurora.ts';
import { metricsNamespace } from '../names.ts';
import type { Alarms } from './alarms.ts';
import { instanceAlarms } from './mysql-alarms.ts';

/** Only the writer serves requests, so a failover does not add to an instance's load. */
const CPU_PERCENT_MAX = 80;
const QUARTER_HOUR_SECONDS = 900;

/** Replica lag has no alarm, because nothing reads from the replica. The budget covers the growth of the volume. */
export function addSyncDatabaseAlarms(alarms: Alarms, aurora: Aurora, isServerless: boolean): void {
  const article = 'Sync database is overloaded';
  for (const [index, name] of aurora.instanceNames.entries()) {
    const id = `Syncdb${index + 1}`;
    const { Down, Cpu, Connections, LocalStorage } = instanceAlarms(name);
    alarms.add(`${id}Down`, { ...Down, article: 'Sync database instance is down' });
    alarms.add(`${id}Cpu`, { ...Cpu, article, which: `${name} CPU`, threshold: CPU_PERCENT_MAX });
    alarms.add(`${id}Connections`, { ...Connections, article, which: `${name} connections` });
    // Serverless v2 has no such metric.
    if (!isServerless) alarms.add(`${id}LocalStorage`, { ...LocalStorage, article, which: `${name} local storage` });
  }
}

/** Each serving region needs this alarm, because the dbwriters of both call the storage node. */
export function addSyncCleanupAlarm(alarms: Alarms, environment: Environment): void {
  alarms.add('SyncCleanup', {
    article: 'Sync cleanup is failing',
    metric: { namespace: metricsNamespace(environment), name: 'SyncCleanupFailures', statistic: 'Sum' },
    when: 'above',
    threshold: 0,
    periods: 4,
    periodSeconds: QUARTER_HOUR_SECONDS,
  });
}
