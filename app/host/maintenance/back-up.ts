/** The daily backup of a box on AWS. */

import { backUp } from '../../box/backup/create/back-up.ts';
import type { Log } from '../../platform/log/log.ts';
import { BOX_METRICS, type MaintenanceConfig } from './config.ts';
import { putBoxMetrics } from './metrics.ts';

/** Each backup is a new version of one object. Versions are kept for 35 days, more than this class's minimum of 30. */
const UPLOAD_OPTIONS = { storageClass: 'STANDARD_IA', overwrites: true } as const;

/**
 * Makes a separate backup for each account, so that neither depends on the other's bucket.
 * @returns whether all of them succeeded.
 */
export async function backUpBox(config: MaintenanceConfig, log: Log): Promise<boolean> {
  // `picl-idp backup` uses the SDK's default region.
  process.env['AWS_REGION'] = config.MAINTENANCE_REGION;
  const destinations = [
    { url: config.MAINTENANCE_BACKUP_URL, metric: BOX_METRICS.backups },
    { url: config.MAINTENANCE_COPY_URL, metric: BOX_METRICS.copies },
  ];
  let succeeded = true;
  for (const { url, metric } of destinations) {
    if (url === undefined) continue;
    try {
      await backUp(url, { data: config.MAINTENANCE_DATA_FOLDER, json: true, s3: UPLOAD_OPTIONS }, console);
      await putBoxMetrics(config, { [metric]: 1 });
    } catch (err) {
      log.error({ err }, `the backup to ${url} failed`);
      succeeded = false;
    }
  }
  return succeeded;
}
