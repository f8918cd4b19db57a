/** Prices backups, including their copies in another region or account. */

import { RETENTION_DAYS } from '../../lib/model/backup-names.ts';
import { asArray, asObject, type Properties, type StackResource } from '../topology/assembly.ts';
import { AURORA_GB, BACKUP_SIZE_RATIO } from './assumptions.ts';
import type { CostLine } from './lines.ts';
import { PRICES } from './prices.ts';

const usage = { group: 'backups', assumed: true } as const;

interface Sizes {
  readonly backedUpGib: (region: string) => number;
}

export function backupPlanLines(
  properties: Properties,
  { id, stack }: StackResource,
  sizes: Sizes,
): readonly CostLine[] {
  if (id.startsWith('Aurora')) {
    // Each copy of an Aurora snapshot is complete. The originals are free while the continuous backup covers them.
    const quantity = AURORA_GB * RETENTION_DAYS;
    return [{ ...usage, what: 'Aurora snapshots in the second account', quantity, price: PRICES.auroraBackup }];
  }
  const rules = asArray(asObject(properties['BackupPlan'])['BackupPlanRule']).map(asObject);
  const copies = rules.flatMap((rule) => asArray(rule['CopyActions'])).map(asObject);
  const remote = copies.filter((copy) => !String(copy['DestinationBackupVaultArn']).includes(`:${stack.region}:`));
  const gib = sizes.backedUpGib(stack.region) * BACKUP_SIZE_RATIO;
  return [
    { ...usage, what: 'backup storage, including copies', quantity: gib * (1 + copies.length), price: PRICES.backup },
    { ...usage, what: 'cross-region copy transfer', quantity: gib * remote.length, price: PRICES.betweenRegions },
  ];
}

/** A box has one alarm for each bucket that it backs up to. Empty for other environments. */
export function boxBackupLines(resources: readonly StackResource[], backupGb: number): readonly CostLine[] {
  const inBox = resources.filter(({ stack }) => stack.layer === 'box');
  const buckets = inBox.filter(({ id }) => /^Alarms(Backup|Copy)Missing/.test(id)).length;
  const quantity = buckets * RETENTION_DAYS * backupGb;
  return [
    { ...usage, what: 'daily backups in S3, including copies', quantity, price: PRICES.infrequentAccess },
    // Metrics are billed by the hour, so the daily ones cost next to nothing.
    { group: 'monitoring', what: 'custom metric', quantity: buckets === 0 ? 0 : 2, price: PRICES.metric },
  ];
}
