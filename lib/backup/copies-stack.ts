/** The stack that an administrator of the second account deploys, once in each serving region. */

import { Aws, BootstraplessSynthesizer, CfnDeletionPolicy, CfnRule, Fn, Stack } from 'aws-cdk-lib';
import { CfnRole } from 'aws-cdk-lib/aws-iam';
import { CfnKey } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { fetchRoleName, secondAccount, storesInVaults, vaultArn } from '../model/backup-names.ts';
import { pascal } from '../model/names.ts';
import { allowed, assumedBy, delegateToIam, policy } from '../model/policy.ts';
import { KEEP_KEY_ENABLED } from '../mysql/aurora.ts';
import { keyDeletionDays, retainWith } from '../retention.ts';
import { BoxBucket } from './box-bucket.ts';
import { copiesInto, createVault, sharesKeyWithBackup } from './vault.ts';

/**
 * It is not part of the app, so that the environment's deploy credentials have no access to the copies. It needs no
 * CDK bootstrap.
 * Resources: for a box, a bucket. Otherwise a vault for each store, their KMS key, and the role that copies a backup
 * back. The environment's account can add copies, but can neither delete nor fetch those in a vault.
 */
export class CopiesStack extends Stack {
  constructor(scope: Construct, environment: Environment) {
    super(scope, `${environment.name}-backup-copies`, {
      description: `Copies of the backups of ${environment.name} in account ${environment.account}.`,
      synthesizer: new BootstraplessSynthesizer(),
      analyticsReporting: false,
    });
    const account = secondAccount(environment);
    const regions = servingRegions(environment).map(({ name }) => name);
    const location = new CfnRule(this, 'Location');
    location.addAssertion(Fn.conditionEquals(Aws.ACCOUNT_ID, account), `Deploy this stack in account ${account}.`);
    location.addAssertion(Fn.conditionContains(regions, Aws.REGION), `Deploy this stack in ${regions.join(' and ')}.`);
    if (environment.kind === 'box') new BoxBucket(this, 'Backups', { environment, account });
    else this.addVaults(environment, account);
  }

  private addVaults(environment: Environment, account: string): void {
    const key = new CfnKey(this, 'Key', {
      description: `copies of the backups of ${environment.name}`,
      enableKeyRotation: true,
      pendingWindowInDays: keyDeletionDays(environment),
      keyPolicy: policy([
        delegateToIam({ ...environment, account }),
        KEEP_KEY_ENABLED,
        ...sharesKeyWithBackup(environment.account),
      ]),
    });
    retainWith(environment, key);
    // The key's policy would make a rollback fail if it tried to delete the key.
    key.cfnOptions.deletionPolicy = CfnDeletionPolicy.RETAIN;
    const stores = storesInVaults(environment);
    for (const store of stores) {
      const vault = { environment, store, keyArn: key.attrArn, otherAccount: environment.account };
      createVault(this, `${pascal(store)}Vault`, vault);
    }
    const region = Aws.REGION;
    const vaults = [account, environment.account].flatMap((owner) =>
      stores.map((store) => vaultArn(environment, store, { account: owner, region })),
    );
    const snapshots = [`arn:aws:ec2:${region}::snapshot/*`];
    const statements = [
      allowed(['ec2:DescribeSnapshots', 'ec2:DescribeTags', 'rds:DescribeDBClusterSnapshots'], ['*']),
      // A copy is also authorized against the new snapshot, which has no tags yet.
      allowed(['ec2:CopySnapshot'], snapshots),
      allowed(['ec2:CreateTags'], snapshots, { StringEquals: { 'ec2:CreateAction': 'CopySnapshot' } }),
      allowed(['ec2:ModifySnapshotAttribute'], snapshots, {
        Null: { 'aws:ResourceTag/aws:backup:source-resource': 'false' },
      }),
      allowed(
        ['rds:CopyDBClusterSnapshot', 'rds:ListTagsForResource', 'rds:ModifyDBClusterSnapshotAttribute'],
        [`arn:aws:rds:${region}:${account}:cluster-snapshot:awsbackup:*`],
      ),
      allowed(['kms:DescribeKey'], [key.attrArn]),
      allowed(['kms:CreateGrant'], [key.attrArn], { Bool: { 'kms:GrantIsForAWSResource': 'true' } }),
      // EC2 authorizes sharing and copying a snapshot against its key.
      allowed(['kms:GenerateDataKeyWithoutPlaintext', 'kms:ReEncryptFrom', 'kms:ReEncryptTo'], [key.attrArn], {
        StringEquals: { 'kms:ViaService': `ec2.${region}.amazonaws.com` },
      }),
      ...copiesInto(vaults),
    ];
    new CfnRole(this, 'FetchRole', {
      roleName: fetchRoleName(environment, region),
      path: environment.security?.rolePath,
      description: `copies backups back to ${environment.name}`,
      assumeRolePolicyDocument: assumedBy('backup.amazonaws.com'),
      policies: [{ policyName: 'fetch', policyDocument: policy(statements) }],
    });
  }
}
