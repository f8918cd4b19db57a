/** Implements `picl-idp backups start` and `copy`, which repeat the daily plan's jobs with its role, tags and retention. */

import {
  Backup,
  paginateListRecoveryPointsByBackupVault,
  type RecoveryPointByBackupVault,
} from '@aws-sdk/client-backup';
import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { EC2, type Volume } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { HOUR_MS } from '../../app/platform/durations.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import { explain } from '../../app/platform/text/explain.ts';
import {
  BACKUP_AGE_HOURS_MAX,
  BACKUP_ROLE_OUTPUTS,
  copyVaultArns,
  RETENTION_DAYS,
  storesInVaults,
  vaultName,
} from '../../lib/model/backup-names.ts';
import {
  auroraBackupTagValue,
  auroraClusterName,
  BACKUP_TAG,
  backupTagValue,
  ec2Arn,
  stackName,
  stackRoleArn,
  VOLUME_TAG,
} from '../../lib/model/names.ts';
import type { Environment, Region, StoreKind } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { findStack, physicalIds } from '../aws/deployed-stack.ts';
import { selectServingRegions } from '../project/environments.ts';
import { type JobDeps, runBackupJob, runCopyJob } from './jobs.ts';

/** A job without a retention keeps its backup for ever, and the vault's lock fails it. */
const Lifecycle = { DeleteAfterDays: RETENTION_DAYS };
/** The logical ids of the plans' roles in the `data` stack of 0.10.0, which has no outputs for them. */
const ROLE_IDS = { cassandra: 'RingBackupRole7D83A83D', mysql: 'AuroraBackupRole9031C8DD' } as const;

export interface OnDemandOptions {
  readonly region?: string;
  readonly json: boolean;
}

/** A Cassandra node's volume, or a region's Aurora cluster. */
interface Source {
  readonly environment: Environment;
  readonly store: StoreKind;
  readonly region: Region;
  /** The name of the node or the cluster. */
  readonly name: string;
}

interface Job {
  readonly source: Source;
  /** The ARN of a copy's destination. */
  readonly vault?: string;
  /** @returns the ARN of the recovery point. */
  run(): Promise<string>;
}

/** An entry of the `--json` output. It has either a recovery point or an error. */
interface JobResult extends Pick<Source, 'name' | 'store'> {
  readonly region: string;
  readonly vault: string | undefined;
  readonly recoveryPoint?: string;
  readonly error?: string;
}

/** A failed job does not stop the others, and each calls only its own region. @returns the exit code. */
export async function runOnDemand(
  environment: Environment,
  verb: 'start' | 'copy',
  options: OnDemandOptions,
  deps: JobDeps,
): Promise<number> {
  const { output } = deps;
  const sources = listSources(environment, selectServingRegions(environment, options.region));
  const backups: readonly Job[] = sources.map((source) => ({ source, run: () => backUp(source, deps) }));
  const copies = sources.flatMap((source) => copyJobsOf(source, deps));
  if (verb === 'copy' && copies.length === 0)
    throw new Error(`${environment.name} has neither another region nor backups.copyToAccount to copy to`);

  const print = options.json ? output.error : output.log;
  const results = await Promise.all((verb === 'start' ? backups : copies).map((job) => runJob(job, print, output)));
  if (options.json) output.log(JSON.stringify({ environment: environment.name, results }));
  if (verb === 'start' && copies.length > 0)
    output.error(`Unlike the daily backups, these are not copied. Next: npx picl-idp backups copy ${environment.name}`);
  return results.some(({ error }) => error !== undefined) ? EXIT_FAILURE : EXIT_OK;
}

/** @throws Error if AWS Backup has no plan for the environment. */
function listSources(environment: Environment, regionNames: readonly string[]): readonly Source[] {
  const { name, kind, keepsData, backups } = environment;
  if (kind === 'box')
    throw new Error(`${name} is a box, which makes its own backups: see "Box backup is missing" in docs/runbook.md`);
  const hasPlan = (store: StoreKind) => (store === 'cassandra' ? keepsData : backups?.copyToAccount !== undefined);
  const stores = storesInVaults(environment).filter(hasPlan);
  if (stores.length === 0)
    throw new Error(
      `${name} has no backup vault. Cassandra gets one with keepsData, and Aurora, whose own backups are continuous, with backups.copyToAccount`,
    );
  const sources: Source[] = [];
  for (const region of environment.regions.filter((candidate) => regionNames.includes(candidate.name))) {
    if (stores.includes('cassandra'))
      for (const node of region.ringNodes) sources.push({ environment, store: 'cassandra', region, name: node.name });
    if (stores.includes('mysql'))
      sources.push({ environment, store: 'mysql', region, name: auroraClusterName(environment, region.name) });
  }
  return sources;
}

function copyJobsOf(source: Source, deps: JobDeps): readonly Job[] {
  const vaults = copyVaultArns(source.environment, source.store, source.region.name);
  return vaults.map((vault) => ({ source, vault, run: () => copyNewest(source, vault, deps) }));
}

async function runJob({ source, vault, run }: Job, print: Output['log'], output: Output): Promise<JobResult> {
  const { name, store, region } = source;
  const job = { name, store, region: region.name, vault };
  const subject = `${name} in ${region.name}${vault === undefined ? '' : ` to ${vault}`}`;
  try {
    await requireAccount({ account: source.environment.account, region: region.name });
    const recoveryPoint = await run();
    print(`${subject}: ${recoveryPoint}`);
    return { ...job, recoveryPoint };
  } catch (error) {
    output.error(`${subject} FAILED: ${explain(error)}`);
    return { ...job, error: explain(error) };
  }
}

async function backUp(source: Source, deps: JobDeps): Promise<string> {
  const { environment, store, region } = source;
  if (store === 'cassandra') await restoreBackupTag(source, deps.output);
  // The role may share or expire only a snapshot with this tag.
  const tagValue = store === 'cassandra' ? backupTagValue(environment) : auroraBackupTagValue(environment);
  const request = {
    BackupVaultName: vaultName(environment, store),
    ResourceArn: await findResourceArn(source),
    IamRoleArn: await findRoleArn(source),
    Lifecycle,
    RecoveryPointTags: { [BACKUP_TAG]: tagValue },
  };
  return runBackupJob({ region: region.name }, request, deps);
}

/** @throws Error, after copying it, if the newest backup is overdue. */
async function copyNewest(source: Source, vault: string, deps: JobDeps): Promise<string> {
  const { environment, store, region, name } = source;
  const fix = `run npx picl-idp backups start ${environment.name}`;
  const { RecoveryPointArn, CreationDate: createdAt } = (await findNewestBackup(source)) ?? {};
  if (createdAt === undefined) throw new Error(`it has no backup: ${fix}`);
  deps.output.error(`the newest backup of ${name} is from ${createdAt.toISOString()}`);
  const request = {
    RecoveryPointArn,
    SourceBackupVaultName: vaultName(environment, store),
    DestinationBackupVaultArn: vault,
    IamRoleArn: await findRoleArn(source),
    Lifecycle,
  };
  const copy = await runCopyJob({ region: region.name }, { request, since: createdAt }, deps);
  if (deps.clock.now() - createdAt.getTime() <= BACKUP_AGE_HOURS_MAX * HOUR_MS) return copy;
  throw new Error(`its newest backup is copied, but is over ${BACKUP_AGE_HOURS_MAX} hours old: ${fix}`);
}

async function findNewestBackup(source: Source): Promise<RecoveryPointByBackupVault | undefined> {
  const { environment, store, region } = source;
  const request = { BackupVaultName: vaultName(environment, store), ByResourceArn: await findResourceArn(source) };
  const completed: RecoveryPointByBackupVault[] = [];
  await withClient(new Backup({ region: region.name }), async (client) => {
    for await (const page of paginateListRecoveryPointsByBackupVault({ client }, request, timeoutOptions()))
      completed.push(...(page.RecoveryPoints ?? []).filter(({ Status }) => Status === 'COMPLETED'));
  });
  return completed.sort((left, right) => Number(left.CreationDate) - Number(right.CreationDate)).at(-1);
}

async function findRoleArn({ environment, store, region }: Source): Promise<string> {
  const stack = stackName(environment, region, 'data');
  return withClient(new CloudFormationClient({ region: region.name }), async (client) => {
    const { Outputs: outputs = [] } = (await findStack(client, stack)) ?? {};
    const arn = outputs.find(({ OutputKey }) => OutputKey === BACKUP_ROLE_OUTPUTS[store])?.OutputValue;
    if (arn !== undefined) return arn;
    const roleName = (await physicalIds(client, stack)).get(ROLE_IDS[store]);
    if (roleName === undefined)
      throw new Error(`${stack} has no backup role: run npx picl-idp deploy ${environment.name}`);
    return stackRoleArn(environment, roleName);
  });
}

async function findResourceArn(source: Source): Promise<string> {
  const { environment, store, region, name } = source;
  if (store === 'mysql') return `arn:aws:rds:${region.name}:${environment.account}:cluster:${name}`;
  return ec2Arn(environment, region, `volume/${(await findVolume(source)).VolumeId}`);
}

/** Without this tag, the daily plan skips the volume, and the role may not take its snapshot. */
async function restoreBackupTag(source: Source, output: Output): Promise<void> {
  const tag = { Key: BACKUP_TAG, Value: backupTagValue(source.environment) };
  const { VolumeId: id = '', Tags: tags = [] } = await findVolume(source);
  if (tags.some(({ Key, Value }) => Key === tag.Key && Value === tag.Value)) return;
  await withClient(new EC2({ region: source.region.name }), (client) =>
    client.createTags({ Resources: [id], Tags: [tag] }, timeoutOptions()),
  );
  output.error(`restored the tag ${BACKUP_TAG} on ${id}, without which the daily plan skips that volume`);
}

async function findVolume({ environment, region, name }: Source): Promise<Volume> {
  const tag = `${environment.name}/${name}`;
  const { Volumes: volumes = [] } = await withClient(new EC2({ region: region.name }), (client) =>
    client.describeVolumes({ Filters: [{ Name: `tag:${VOLUME_TAG}`, Values: [tag] }] }, timeoutOptions()),
  ).catch((cause: unknown) => {
    throw wrapAwsError('cannot find its volume', cause);
  });
  if (volumes[0] !== undefined && volumes.length === 1) return volumes[0];
  throw new Error(`${volumes.length} volumes have the tag ${VOLUME_TAG}=${tag}, but exactly one must`);
}
