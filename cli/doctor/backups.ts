/**
 * `picl-idp doctor` checks of backups: that AWS Backup is enabled for EBS and Aurora and has its vaults, that a box has a recent
 * backup, and that copies reach the second account.
 */

import type { BackupClient } from '@aws-sdk/client-backup';
import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { HOUR_MS } from '../../app/platform/durations.ts';
import { BACKUP_AGE_HOURS_MAX, storesInVaults, vaultArn } from '../../lib/model/backup-names.ts';
import { primaryRegion, servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { listBoxBackups } from '../backups/box-bucket.ts';
import { asArray, asObject, resourcesOf, type StackResource } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding, fault, ok, type Result, warning } from './finding.ts';

const GUIDE = 'docs/operations/backups-on-aws.md';
const SECOND_ACCOUNT = 'backups in a second account';

export const backupsCheck: Check = {
  name: 'backups',
  async run({ stacks }) {
    const { BackupClient } = (await import('@aws-sdk/client-backup')).default;
    return checkEach(resourcesOf(stacks, 'AWS::Backup::BackupPlan'), {
      subject: findingSubject,
      find: (plan) =>
        withClient(new BackupClient({ region: plan.stack.region }), (client) => checkBackups(client, plan)),
    });
  },
};

export const backupCopiesCheck: Check = {
  name: SECOND_ACCOUNT,
  async run({ environment }) {
    if (!environment.keepsData) return [];
    const account = environment.backups?.copyToAccount;
    const isBox = environment.kind === 'box';
    const checks: { subject: string; run: () => Promise<Result> }[] = [];
    if (isBox) {
      const subject = `backups ${primaryRegion(environment).name}`;
      checks.push({ subject, run: () => checkBoxBackups(environment, environment.account) });
    }
    if (account === undefined) {
      const detail = `off: an intruder or a mistake in account ${environment.account} can destroy the data and all its backups`;
      checks.push({
        subject: SECOND_ACCOUNT,
        run: async () => warning(detail, `set backups.copyToAccount (${GUIDE})`),
      });
    } else if (isBox) checks.push({ subject: SECOND_ACCOUNT, run: () => checkBoxBackups(environment, account) });
    else {
      for (const { name: region } of servingRegions(environment)) {
        for (const store of storesInVaults(environment)) {
          const run = () => checkCopyJobs(region, vaultArn(environment, store, { account, region }));
          checks.push({ subject: `${SECOND_ACCOUNT}: ${store} ${region}`, run });
        }
      }
    }
    return checkEach(checks, {
      subject: ({ subject }) => subject,
      find: async ({ subject, run }) => ({ subject, ...(await run()) }),
    });
  },
};

async function checkBoxBackups(environment: Environment, account: string): Promise<Result> {
  const backups = await listBoxBackups(environment, account).catch((error: Error) => {
    if (!isAwsError(error.cause, 'NoSuchBucket')) throw error;
  });
  if (backups === undefined && account === environment.account) return ok('not deployed yet');
  if (backups === undefined)
    return fault(`account ${account} has no bucket for the copies`, `prepare it (${GUIDE}#a-second-account)`);
  const remedy = 'see docs/runbook.md#box-backup-is-missing';
  const newest = backups.at(-1)?.name;
  if (newest === undefined) return warning('none yet; the first one starts 15 minutes after the instance', remedy);
  const detail = `the newest is from ${newest}`;
  return Date.now() - Date.parse(newest) > BACKUP_AGE_HOURS_MAX * HOUR_MS ? fault(detail, remedy) : ok(detail);
}

/** The environment's credentials cannot see the second account's vault, so this judges by the jobs of the last day. */
async function checkCopyJobs(region: string, vault: string): Promise<Result> {
  const { Backup } = (await import('@aws-sdk/client-backup')).default;
  const ByCreatedAfter = new Date(Date.now() - BACKUP_AGE_HOURS_MAX * HOUR_MS);
  // A region has at most 30 nodes, so one page is enough.
  const { CopyJobs: jobs = [] } = await withClient(new Backup({ region }), (client) =>
    client.listCopyJobs({ ByDestinationVaultArn: vault, ByCreatedAfter, MaxResults: 1000 }, timeoutOptions()),
  );
  const byAge = jobs.toSorted((left, right) => Number(left.CreationDate) - Number(right.CreationDate));
  const newestJobs = [...new Map(byAge.map((job) => [job.ResourceArn, job])).values()];
  const failed = newestJobs.find(({ State: state }) => state === 'FAILED');
  if (failed !== undefined)
    return fault(
      `the copy to ${vault} failed: ${failed.StatusMessage}`,
      `check the steps in ${GUIDE}#a-second-account`,
    );
  if (jobs.some(({ State: state }) => state === 'COMPLETED')) return ok(`copies reach ${vault}`);
  return warning(`no copy reached ${vault} in the last day`, 'run doctor again after the next daily backup');
}

async function checkBackups(client: BackupClient, plan: StackResource): Promise<Finding> {
  const subject = findingSubject(plan);
  const { region } = plan.stack;
  const { DescribeRegionSettingsCommand } = (await import('@aws-sdk/client-backup')).default;
  const settings = await client.send(new DescribeRegionSettingsCommand({}), timeoutOptions());
  const type = resourceTypeOf(plan);
  // Unlike most services, Aurora needs the opt-in even if the plan names the cluster.
  if (settings.ResourceTypeOptInPreference?.[type] !== true) {
    const remedy = `aws backup update-region-settings --region ${region} --resource-type-opt-in-preference ${type}=true`;
    return { subject, verdict: 'fault', detail: `AWS Backup is not enabled for ${type} in this account`, remedy };
  }
  const regionsWithoutVault = await findRegionsWithoutVault(plan);
  if (regionsWithoutVault.length === 0) return { subject, verdict: 'ok', detail: `AWS Backup is enabled for ${type}` };
  const remedy = `npx cdk deploy ${regionsWithoutVault.map((destinationRegion) => `${plan.stack.environment}-${destinationRegion}-data`).join(' ')}`;
  const detail = `tonight's copies would fail: there is no vault yet in ${regionsWithoutVault.join(', ')}`;
  return { subject, verdict: 'fault', detail, remedy };
}

/**
 * Returns the regions that lack a destination vault. If the source vault does not exist either, the backup plan is not
 * deployed yet, so the result is empty.
 */
async function findRegionsWithoutVault({ stack, resource }: StackResource): Promise<readonly string[]> {
  const rules = asArray(asObject(resource.Properties?.['BackupPlan'])['BackupPlanRule']).map(asObject);
  const destinationArns = rules
    .flatMap((rule) => asArray(rule['CopyActions']))
    .map((copy) => String(asObject(copy)['DestinationBackupVaultArn']))
    .filter((arn) => arn.includes(`:${stack.account}:`));
  const sourceVaultNames = resourcesOf([stack], 'AWS::Backup::BackupVault').map((vault) =>
    String(vault.resource.Properties?.['BackupVaultName']),
  );
  const sourceVaultExists = await Promise.all(sourceVaultNames.map((name) => hasVault(stack.region, name)));
  if (!sourceVaultExists.includes(true)) return [];
  const regionsWithoutVault: string[] = [];
  for (const destinationArn of new Set(destinationArns)) {
    const [, , , region = '', , , name = ''] = destinationArn.split(':');
    if (!(await hasVault(region, name))) regionsWithoutVault.push(region);
  }
  return regionsWithoutVault;
}

async function hasVault(region: string, name: string): Promise<boolean> {
  const { BackupClient, ListBackupVaultsCommand } = (await import('@aws-sdk/client-backup')).default;
  return withClient(new BackupClient({ region }), async (client) => {
    // Describing a missing vault fails with "access denied", so list the vaults instead.
    const { BackupVaultList: vaults = [] } = await client.send(new ListBackupVaultsCommand({}), timeoutOptions());
    return vaults.some(({ BackupVaultName: vaultName }) => vaultName === name);
  });
}

function resourceTypeOf({ id }: StackResource): 'Aurora' | 'EBS' {
  return id.startsWith('Aurora') ? 'Aurora' : 'EBS';
}

function findingSubject(plan: StackResource): string {
  return `${resourceTypeOf(plan) === 'Aurora' ? 'Aurora backups' : 'backups'} ${plan.stack.region}`;
}
