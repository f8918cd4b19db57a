/**
 * `picl-idp doctor` check that AWS Backup is enabled for EBS and that every cross-region copy has a destination vault.
 */

import type { BackupClient } from '@aws-sdk/client-backup';
import { timeoutOptions, withClient } from '../../app/cli/aws.ts';
import { asArray, asObject, resourcesOf, type StackResource } from '../assembly.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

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

async function checkBackups(client: BackupClient, plan: StackResource): Promise<Finding> {
  const subject = findingSubject(plan);
  const { region } = plan.stack;
  const { DescribeRegionSettingsCommand } = (await import('@aws-sdk/client-backup')).default;
  const settings = await client.send(new DescribeRegionSettingsCommand({}), timeoutOptions());
  if (settings.ResourceTypeOptInPreference?.['EBS'] !== true) {
    const remedy = `aws backup update-region-settings --region ${region} --resource-type-opt-in-preference EBS=true`;
    return { subject, verdict: 'fault', detail: 'AWS Backup is not enabled for EBS in this account', remedy };
  }
  const regionsWithoutVault = await findRegionsWithoutVault(plan);
  if (regionsWithoutVault.length === 0) return { subject, verdict: 'ok', detail: 'AWS Backup is enabled for EBS' };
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
    .map((copy) => String(asObject(copy)['DestinationBackupVaultArn']));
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

function findingSubject({ stack }: StackResource): string {
  return `backups ${stack.region}`;
}
