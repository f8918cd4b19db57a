/** The schedule and names of an environment's backups, in its own account and in the one that gets copies. */

import { hasStore, servingRegions } from '../../regions/derived.ts';
import type { Environment, StoreKind } from '../../regions/schema.ts';

/**
 * How long backups are kept. This leaves time to notice damaged data, and is shorter than the lifetime of the rows that
 * mark deleted accounts.
 */
export const RETENTION_DAYS = 35;
/** 09:00 UTC is at night in both sample regions. */
export const BACKUP_HOUR_UTC = 9;
/** When a daily backup counts as missing. The extra hours allow for a slow one. */
export const BACKUP_AGE_HOURS_MAX = 27;
/** A box overwrites this object every day, so each backup is one of its versions. */
export const BOX_BACKUP_KEY = 'picl-idp.tar.gz';
/** The outputs of the `data` stack with the ARNs of the plans' roles. */
export const BACKUP_ROLE_OUTPUTS = { cassandra: 'CassandraBackupRoleArn', mysql: 'AuroraBackupRoleArn' } as const;

/** The account and region of a vault or bucket. */
export interface BackupLocation {
  readonly account: string;
  readonly region: string;
}

/** The stores whose backups AWS Backup copies to the second account. */
export function storesInVaults(environment: Environment): readonly StoreKind[] {
  return (['cassandra', 'mysql'] as const).filter((store) => hasStore(environment, store));
}

/** The same in every account and region, so that a copy job's metrics match an alarm whichever vault they name. */
export function vaultName({ name }: Environment, store: StoreKind): string {
  return `${name}-${store === 'cassandra' ? 'ring' : store}`;
}

export function vaultArn(environment: Environment, store: StoreKind, { account, region }: BackupLocation): string {
  return `arn:aws:backup:${region}:${account}:backup-vault:${vaultName(environment, store)}`;
}

/** The vault that gets a region's copies in the second account, or nothing. A copy never changes account and region at once. */
function secondAccountVaults(environment: Environment, store: StoreKind, region: string): readonly string[] {
  const account = environment.backups?.copyToAccount;
  return account === undefined ? [] : [vaultArn(environment, store, { account, region })];
}

/** The vaults that get a copy of a region's backups. Aurora's stay in their region, because each has a cluster. */
export function copyVaultArns(environment: Environment, store: StoreKind, region: string): readonly string[] {
  const { account } = environment;
  const others = store === 'cassandra' ? servingRegions(environment).filter(({ name }) => name !== region) : [];
  const inOtherRegions = others.map(({ name }) => vaultArn(environment, store, { account, region: name }));
  return [...inOtherRegions, ...secondAccountVaults(environment, store, region)];
}

export function boxBucketName({ name }: Environment, { account, region }: BackupLocation): string {
  return `picl-idp-${name}-backups-${account}-${region}`;
}

/** The role in the second account with which AWS Backup copies a backup back. */
export function fetchRoleName({ name }: Environment, region: string): string {
  return `picl-idp-${name}-fetch-${region}`;
}

/** The account that gets copies. @throws RangeError if there is none. */
export function secondAccount({ name, backups }: Environment): string {
  if (backups?.copyToAccount !== undefined) return backups.copyToAccount;
  throw new RangeError(
    `${name} has no copies: set backups.copyToAccount in regions/ (docs/operations/backups-on-aws.md)`,
  );
}
