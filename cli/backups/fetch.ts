/** Implements `picl-idp backups fetch`, which copies one day's snapshots from the second account to the environment's. */

import type { RecoveryPointByBackupVault } from '@aws-sdk/client-backup';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { DAY_MS, HOUR_MS } from '../../app/platform/durations.ts';
import type { Output } from '../../app/platform/terminal/output.ts';
import { tableLines } from '../../app/platform/terminal/table-lines.ts';
import {
  BACKUP_HOUR_UTC,
  fetchRoleName,
  RETENTION_DAYS,
  secondAccount,
  storesInVaults,
  vaultArn,
  vaultName,
} from '../../lib/model/backup-names.ts';
import { stackRoleArn, VOLUME_TAG } from '../../lib/model/names.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment, StoreKind } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { BACKUP_TIME_TAG } from '../cassandra/cluster/target.ts';
import { formatBackupTime } from '../cassandra/ring/restore/backup-sets.ts';
import { selectServingRegions } from '../project/environments.ts';
import { type JobDeps, runCopyJob } from './jobs.ts';

/** Retention counts from the original backup, so even the oldest copy stays for another week. */
const FETCHED_DAYS = RETENTION_DAYS + 7;

export interface FetchOptions {
  readonly profile: string;
  readonly backup?: string;
  readonly region?: string;
  readonly json: boolean;
}

/** A recovery point in the second account. */
interface Copy {
  readonly store: StoreKind;
  readonly region: string;
  readonly arn: string;
  /** The UTC day on which its backup run started. */
  readonly day: string;
}

export async function fetchCopies(environment: Environment, options: FetchOptions, deps: JobDeps): Promise<void> {
  const { name } = environment;
  const { profile, backup: day, json } = options;
  const { output } = deps;
  const account = secondAccount(environment);
  if (environment.kind === 'box') throw new Error(`${name} is a box: use npx picl-idp backups restore --from-copy`);
  const regions = selectServingRegions(environment, options.region);
  const stsRegion = options.region ?? primaryRegion(environment).name;
  await requireAccount({ account, region: stsRegion, profile });
  const copies = (await Promise.all(regions.map((region) => listCopies(environment, { region, profile })))).flat();
  if (day === undefined) return printCopies(copies, { name, json, output });
  const chosen = copies.filter((copy) => copy.day === day);
  if (chosen.length === 0) {
    const days = [...new Set(copies.map((copy) => copy.day))].sort().join(', ');
    throw new Error(`--backup: got "${day}", allowed: ${days || `nothing, account ${account} has no copies`}`);
  }
  await requireAccount({ account: environment.account, region: stsRegion });
  // One failure must not leave the other snapshots without their time tag.
  const results = await Promise.allSettled(chosen.map((copy) => fetchCopy(environment, copy, { ...deps, profile })));
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined) throw failure.reason;
  const fetched = results.filter((result) => result.status === 'fulfilled').map(({ value }) => value);
  if (json) return output.log(JSON.stringify({ environment: name, backup: day, fetched }));
  const commands = fetched.map(({ store, arn }) =>
    store === 'mysql'
      ? `npx picl-idp cluster restore ${name} --snapshot ${arn}`
      : `npx picl-idp ring restore ${name} --backup ${startOfRun(day)} --all`,
  );
  output.log(`The backup of ${day} is in account ${environment.account}. To restore it, run one of:`);
  for (const command of new Set(commands)) output.log(`  ${command}`);
}

/**
 * A restore replays the journal from this time. It precedes every snapshot of that run, so no revocation is missed.
 * The times come from AWS Backup, which gives a copy the creation date of its original.
 */
function startOfRun(day: string): string {
  return formatBackupTime(Date.parse(day) + BACKUP_HOUR_UTC * HOUR_MS);
}

async function listCopies(environment: Environment, config: { region: string; profile: string }): Promise<Copy[]> {
  const { Backup, paginateListRecoveryPointsByBackupVault } = (await import('@aws-sdk/client-backup')).default;
  const { region } = config;
  const copies: Copy[] = [];
  await withClient(new Backup(config), async (client) => {
    for (const store of storesInVaults(environment)) {
      const request = { BackupVaultName: vaultName(environment, store) };
      const points: RecoveryPointByBackupVault[] = [];
      for await (const page of paginateListRecoveryPointsByBackupVault({ client }, request, timeoutOptions()))
        points.push(...(page.RecoveryPoints ?? []));
      for (const { arn, day } of firstOfEachDay(points)) copies.push({ store, region, arn, day });
    }
  }).catch((cause: unknown) => {
    throw wrapAwsError(`the copies in ${region} cannot be listed`, cause);
  });
  return copies;
}

/**
 * Keeps one completed copy for each resource and day. `backups start` can add later ones, which a restore would mix with
 * those of the daily run, because all get that run's time.
 */
function firstOfEachDay(points: readonly RecoveryPointByBackupVault[]): readonly Pick<Copy, 'arn' | 'day'>[] {
  const first = new Map<string, Pick<Copy, 'arn' | 'day'>>();
  const oldestFirst = points.toSorted((left, right) => Number(left.CreationDate) - Number(right.CreationDate));
  for (const { RecoveryPointArn: arn = '', ResourceArn = arn, CreationDate, Status } of oldestFirst) {
    const day = formatBackupTime(Number(CreationDate) - BACKUP_HOUR_UTC * HOUR_MS).slice(0, 10);
    const key = `${day} ${ResourceArn}`;
    if (Status === 'COMPLETED' && !first.has(key)) first.set(key, { arn, day });
  }
  return [...first.values()];
}

function printCopies(
  copies: readonly Copy[],
  { name, json, output }: { readonly name: string; readonly json: boolean; readonly output: Output },
): void {
  const groups = Map.groupBy(copies, ({ day, store, region }) => `${day} ${store} ${region}`);
  const rows = [...groups.keys()].sort().map((key) => [...key.split(' '), String(groups.get(key)?.length)]);
  if (json) output.log(JSON.stringify({ environment: name, copies }));
  else if (copies.length === 0) output.log(`${name} has no copies`);
  else for (const line of tableLines(['--backup', 'store', 'region', 'snapshots'], rows)) output.log(line);
}

/** @returns the copy, with the ARN that it has in the environment's account. */
async function fetchCopy(environment: Environment, copy: Copy, deps: JobDeps & { profile: string }): Promise<Copy> {
  const { store, region } = copy;
  const secondEnvironment = { ...environment, account: secondAccount(environment) };
  const request = {
    RecoveryPointArn: copy.arn,
    SourceBackupVaultName: vaultName(environment, store),
    DestinationBackupVaultArn: vaultArn(environment, store, { account: environment.account, region }),
    IamRoleArn: stackRoleArn(secondEnvironment, fetchRoleName(environment, region)),
    Lifecycle: { DeleteAfterDays: FETCHED_DAYS },
  };
  const since = new Date(deps.clock.now() - DAY_MS);
  const arn = await runCopyJob({ region, profile: deps.profile }, { request, since }, deps).catch((cause: unknown) => {
    throw wrapAwsError(`${copy.arn} was not fetched; run this command again before you restore`, cause);
  });
  const fetched = { ...copy, arn };
  if (store === 'cassandra') await tagSnapshot(fetched);
  deps.output.error(`fetched ${arn}`);
  return fetched;
}

/** EC2 gives a copied snapshot the time of the copy, so `ring restore` needs the time of the backup in a tag. */
async function tagSnapshot({ arn, region, day }: Copy): Promise<void> {
  const { EC2 } = (await import('@aws-sdk/client-ec2')).default;
  const id = arn.slice(arn.indexOf('/') + 1);
  const { Snapshots: snapshots = [] } = await withClient(new EC2({ region }), async (client) => {
    const Tags = [{ Key: BACKUP_TIME_TAG, Value: startOfRun(day) }];
    await client.createTags({ Resources: [id], Tags }, timeoutOptions());
    return client.describeSnapshots({ SnapshotIds: [id] }, timeoutOptions());
  }).catch((cause: unknown) => {
    throw wrapAwsError(`${id} cannot be tagged; run this command again before you restore`, cause);
  });
  if (snapshots[0]?.Tags?.some(({ Key: key }) => key === VOLUME_TAG) !== true)
    throw new Error(`${id} in ${region} lacks the tag ${VOLUME_TAG}, which names its node: add it in EC2`);
}
