/** Daily snapshots of the accounts' Aurora cluster, which AWS Backup copies to a second account. */

import { CfnOutput } from 'aws-cdk-lib';
import { CfnBackupSelection } from 'aws-cdk-lib/aws-backup';
import { CfnRole } from 'aws-cdk-lib/aws-iam';
import { CfnAlias, CfnKey } from 'aws-cdk-lib/aws-kms';
import { Construct } from 'constructs';
import { hasStore, isWitness } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { BACKUP_ROLE_OUTPUTS, copyVaultArns, vaultArn } from '../model/backup-names.ts';
import { auroraBackupTagValue, auroraClusterName, BACKUP_TAG } from '../model/names.ts';
import { allowed, assumedBy, delegateToIam, policy } from '../model/policy.ts';
import { keyDeletionDays, retainWith } from '../retention.ts';
import { copiesInto, createDailyPlan, createVault } from './vault.ts';

export function isAuroraCopied(environment: Environment, region: Region): boolean {
  const hasCluster = hasStore(environment, 'mysql') && !isWitness(environment, region);
  return hasCluster && environment.backups?.copyToAccount !== undefined;
}

export interface AuroraBackupProps {
  readonly environment: Environment;
  readonly region: Region;
}

/**
 * Aurora's continuous backups cannot leave their account, so this plan takes snapshots besides them. It selects the
 * cluster by name, and therefore also finds a redeployed one.
 * Resources: a retained, locked vault; its retained KMS key, which encrypts only the copies that come back; a backup
 * plan; a selection; the backup role.
 * Failure behavior: the next run makes up for a missed day. Each serving region copies its own cluster.
 */
export class AuroraBackup extends Construct {
  constructor(scope: Construct, id: string, { environment, region }: AuroraBackupProps) {
    super(scope, id);
    const { name, account } = environment;
    const key = new CfnKey(this, 'Key', {
      description: `Aurora snapshots that were copied back to ${name} in ${region.name}`,
      enableKeyRotation: true,
      pendingWindowInDays: keyDeletionDays(environment),
      keyPolicy: policy([delegateToIam(environment)]),
    });
    retainWith(environment, key);
    new CfnAlias(this, 'Alias', { aliasName: `alias/picl-idp/${name}/mysql-backups`, targetKeyId: key.attrKeyId });
    const otherAccount = environment.backups?.copyToAccount;
    const vault = createVault(this, 'Vault', { environment, store: 'mysql', keyArn: key.attrArn, otherAccount });
    const copyArns = copyVaultArns(environment, 'mysql', region.name);
    const tagValue = auroraBackupTagValue(environment);
    const plan = createDailyPlan(this, { vault, copyArns, recoveryPointTags: { [BACKUP_TAG]: tagValue } });
    const cluster = `arn:aws:rds:${region.name}:${account}:cluster:${auroraClusterName(environment, region.name)}`;
    const snapshots = `arn:aws:rds:${region.name}:${account}:cluster-snapshot:awsbackup:*`;
    const keys = `arn:aws:kms:${region.name}:${account}:key/*`;
    const statements = [
      allowed(['rds:DescribeDBClusters', 'rds:DescribeDBClusterSnapshots', 'rds:ListTagsForResource'], ['*']),
      allowed(['rds:CreateDBClusterSnapshot'], [cluster, snapshots]),
      allowed(['rds:AddTagsToResource', 'rds:CopyDBClusterSnapshot'], [snapshots]),
      // AWS Backup shares a snapshot to copy it to another account.
      allowed(['rds:DeleteDBClusterSnapshot', 'rds:ModifyDBClusterSnapshotAttribute'], [snapshots], {
        StringEquals: { [`aws:ResourceTag/${BACKUP_TAG}`]: tagValue },
      }),
      allowed(['kms:DescribeKey'], [keys]),
      allowed(['kms:CreateGrant'], [keys], {
        Bool: { 'kms:GrantIsForAWSResource': 'true' },
        StringEquals: { 'kms:ViaService': `rds.${region.name}.amazonaws.com` },
      }),
      ...copiesInto([vaultArn(environment, 'mysql', { account, region: region.name }), ...copyArns]),
    ];
    const role = new CfnRole(this, 'Role', {
      description: `AWS Backup for Aurora of ${name} in ${region.name}`,
      assumeRolePolicyDocument: assumedBy('backup.amazonaws.com'),
      policies: [{ policyName: 'snapshots', policyDocument: policy(statements) }],
    });
    new CfnBackupSelection(this, 'Cluster', {
      backupPlanId: plan.attrBackupPlanId,
      backupSelection: { selectionName: 'accounts', iamRoleArn: role.attrArn, resources: [cluster] },
    });
    new CfnOutput(this, 'RoleArn', { key: BACKUP_ROLE_OUTPUTS.mysql, value: role.attrArn });
    acknowledge(role, {
      'AwsSolutions-IAM5[Resource::*]': 'AWS Backup lists all clusters, and recovery point ARNs are generated.',
      [`AwsSolutions-IAM5[Resource::${snapshots}]`]: 'Snapshot names are generated. Deletion requires our tag.',
      [`AwsSolutions-IAM5[Resource::${keys}]`]:
        "The cluster's key is in a later stack. Only RDS can be granted its use.",
    });
  }
}
