/** The KMS key for the EBS volumes of a region's Cassandra ("ring") nodes. */

import { CfnAlias, CfnKey } from 'aws-cdk-lib/aws-kms';
import { Construct } from 'constructs';
import { isWitness } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { sharesKeyWithBackup } from '../backup/vault.ts';
import { autoScalingRoleArn, ringKeyAlias } from '../model/names.ts';
import { delegateToIam, type PolicyStatement, policy } from '../model/policy.ts';
import { keyDeletionDays, retainWith } from '../retention.ts';

export interface RingKeyProps {
  readonly environment: Environment;
  readonly region: Region;
}

/**
 * Encrypts the data volumes, root volumes and backups of a region's Cassandra nodes. The key policy delegates access to
 * IAM, so the key depends on none of this app's roles. It names only service-linked roles, whose IAM policies cannot
 * be changed: Auto Scaling's, and that of AWS Backup in the account that gets copies.
 * Resources: a KMS key with yearly rotation, retained if `keepsData` is set, and its alias.
 * Failure behavior: during a KMS outage, running nodes keep working with cached data keys, but no instance can launch.
 * Deleting the key destroys the region's Cassandra data.
 */
export class RingKey extends Construct {
  readonly keyArn: string;

  constructor(scope: Construct, id: string, { environment, region }: RingKeyProps) {
    super(scope, id);
    const copyAccount = isWitness(environment, region) ? undefined : environment.backups?.copyToAccount;
    const key = new CfnKey(this, 'Key', {
      description: `disks and backups of the ring nodes of ${environment.name} in ${region.name}`,
      enableKeyRotation: true,
      pendingWindowInDays: keyDeletionDays(environment),
      keyPolicy: policy([...keyPolicy(environment), ...sharesKeyWithBackup(copyAccount)]),
    });
    retainWith(environment, key);
    new CfnAlias(this, 'Alias', { aliasName: ringKeyAlias(environment), targetKeyId: key.attrKeyId });
    this.keyArn = key.attrArn;
  }
}

function keyPolicy(environment: Environment): readonly PolicyStatement[] {
  const autoScaling = { AWS: autoScalingRoleArn(environment.account) };
  // In a key policy, `*` means this key.
  const thisKey = '*';
  return [
    // Delegates access control to the account's IAM policies.
    delegateToIam(environment),
    {
      Sid: 'AutoScalingMakesDisks',
      Effect: 'Allow',
      Principal: autoScaling,
      Action: ['kms:Encrypt', 'kms:Decrypt', 'kms:ReEncrypt*', 'kms:GenerateDataKey*', 'kms:DescribeKey'],
      Resource: thisKey,
    },
    {
      Sid: 'AutoScalingLetsMachinesUseThem',
      Effect: 'Allow',
      Principal: autoScaling,
      Action: 'kms:CreateGrant',
      Resource: thisKey,
      Condition: { Bool: { 'kms:GrantIsForAWSResource': 'true' } },
    },
  ];
}
