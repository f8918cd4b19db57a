/** The Image Builder resources that every AMI build (bake) needs: components, recipe, infrastructure and log group. */

import { CfnDeletionPolicy, Stack } from 'aws-cdk-lib';
import { CfnInstanceProfile } from 'aws-cdk-lib/aws-iam';
import { CfnComponent, CfnImageRecipe, CfnInfrastructureConfiguration } from 'aws-cdk-lib/aws-imagebuilder';
import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { Asset } from 'aws-cdk-lib/aws-s3-assets';
import { AssetHashType } from 'aws-cdk-lib/core';
import { Construct } from 'constructs';
import { componentArnIn, type ProjectComponent } from '../../regions/image-components.ts';
import { acknowledge } from '../acknowledge.ts';
import { ProtectedRole } from '../instance/protected-role.ts';
import { RELEASE_PARAMETERS } from '../model/image/component-document.ts';
import {
  BAKE_LOG_PREFIX,
  BAKE_TAG,
  BAKING_INSTANCE_TYPES,
  INSTANCE_PROFILE_POLICIES,
  imageTags,
  pipelineName,
} from '../model/image/image-names.ts';
import type { MachineImage } from '../model/image/machine-image.ts';
import { allowed, assumedBy } from '../model/policy.ts';

const ROOT_DEVICE = '/dev/sda1';
const LOG_RETENTION_DAYS = 30;
/** The length of the hash prefix in resource names, which are limited to 128 characters. */
const HASH_PREFIX_LENGTH = 16;

export interface ImageRecipeProps {
  readonly image: MachineImage;
  /** The name of the environment that builds the image, or `release` for a release pipeline. */
  readonly owner: string;
  /** The build instance's subnet. It needs internet access to download Ubuntu packages, Node and Cassandra. */
  readonly subnetId: string;
  /** Must allow outbound HTTPS, and HTTP for Ubuntu's signed packages. No inbound rule is needed. */
  readonly securityGroupId: string;
  /**
   * A suffix that makes the log group name unique, for stacks that bake while they are created. The group is then
   * retained, so that the rollback after a failed bake does not delete its log. `picl-idp destroy` deletes it.
   * @default - the group has a fixed name, and is deleted with the stack
   */
  readonly logSuffix?: string;
  /** The KMS key that encrypts the image. @default - the account's default key for EBS */
  readonly kmsKeyId?: string;
}

/**
 * An image recipe and the infrastructure that builds it.
 * Resources: the release asset, a component per step, the recipe, and an infrastructure configuration with a role, an
 * instance profile and a log group. All are stateless.
 *
 * Component and recipe versions are immutable, so their names include a content hash. Redeploying an older commit can
 * reuse a name that still exists:
 * - For a recipe, Image Builder increments the `x` in version `1.0.x` (since November 2025, per its issue tracker).
 * - For a component, Image Builder rejects the duplicate.
 *
 * CloudFormation may leave an old component behind if a recipe still refers to it (not verified on AWS).
 * `picl-idp doctor` reports such components, so that an operator can delete them.
 */
export class ImageRecipe extends Construct {
  readonly recipeArn: string;
  readonly infrastructureArn: string;
  readonly logGroupName: string;

  constructor(scope: Construct, id: string, props: ImageRecipeProps) {
    super(scope, id);
    const { image, owner, subnetId, securityGroupId, logSuffix } = props;
    const name = pipelineName(owner, image.kind);
    // Use the hash of the release's inputs, so that unchanged sources cause no upload and no template change.
    const release = new Asset(this, 'Release', {
      path: image.release.folder,
      assetHash: image.release.contentHash,
      assetHashType: AssetHashType.CUSTOM,
    });
    const releaseParameters = [
      { name: RELEASE_PARAMETERS.url, value: [release.s3ObjectUrl] },
      { name: RELEASE_PARAMETERS.owner, value: [Stack.of(this).account] },
    ];
    const { imagePatch, imageComponents = [] } = image.release;
    const projectComponents = imageComponents.map((component) => configurationOf(component, Stack.of(this).region));
    const components = image.components.flatMap((component) => {
      const { attrArn } = new CfnComponent(this, `Component-${component.name}`, {
        name: `${name}-${component.name}-${component.contentHash.slice(0, HASH_PREFIX_LENGTH)}`,
        version: '1.0.0',
        platform: 'Linux',
        data: component.document,
      });
      const configuration = {
        componentArn: attrArn,
        ...(component.takesRelease ? { parameters: releaseParameters } : {}),
      };
      // The clean-up removes the build instance's identity, keys and logs, so nothing may be installed after it.
      return component.name === 'clean-up' ? [...projectComponents, configuration] : [configuration];
    });
    this.recipeArn = new CfnImageRecipe(this, 'Recipe', {
      name: `${name}-${image.contentHash.slice(0, HASH_PREFIX_LENGTH)}`,
      version: '1.0.x',
      // Snapshots mask the hash, so only this shows a patch to reviewers.
      description: imagePatch && `Patch requested at ${imagePatch.requestedAt}`,
      parentImage: image.baseImage,
      components,
      blockDeviceMappings: [
        {
          deviceName: ROOT_DEVICE,
          ebs: {
            volumeSize: image.diskGiB,
            volumeType: 'gp3',
            encrypted: true,
            deleteOnTermination: true,
            ...(props.kmsKeyId === undefined ? {} : { kmsKeyId: props.kmsKeyId }),
          },
        },
      ],
      // Keep the SSM agent in the image, because operators connect through it.
      additionalInstanceConfiguration: { systemsManagerAgent: { uninstallAfterBuild: false } },
      tags: imageTags(owner, image),
    }).attrArn;
    // The group is created here to set its retention.
    const logGroup = new CfnLogGroup(this, 'Logs', {
      logGroupName: [BAKE_LOG_PREFIX + name, ...(logSuffix === undefined ? [] : [logSuffix])].join('/'),
      retentionInDays: LOG_RETENTION_DAYS,
    });
    logGroup.cfnOptions.deletionPolicy = logSuffix === undefined ? CfnDeletionPolicy.DELETE : CfnDeletionPolicy.RETAIN;
    // Retain a replaced log group, so that its events stay readable until they expire.
    logGroup.cfnOptions.updateReplacePolicy = CfnDeletionPolicy.RETAIN;
    this.logGroupName = logGroup.ref;
    const bucketArn = `arn:aws:s3:::${release.s3BucketName}`;
    const profileName = this.addInstanceProfile(name, { bucketArn, releaseArn: `${bucketArn}/${release.s3ObjectKey}` });
    this.infrastructureArn = new CfnInfrastructureConfiguration(this, 'Infrastructure', {
      name,
      instanceProfileName: profileName,
      instanceTypes: [...BAKING_INSTANCE_TYPES],
      instanceMetadataOptions: { httpTokens: 'required', httpPutResponseHopLimit: 1 },
      subnetId,
      securityGroupIds: [securityGroupId],
      terminateInstanceOnFailure: true,
      // Image Builder rejects the keys Name, Tags, CreatedBy and Ec2ImageBuilderArn here.
      resourceTags: { [BAKE_TAG]: name },
    }).attrArn;
  }

  /** Creates the build instance's profile, which can read the release but no other project data. @returns its name. */
  private addInstanceProfile(
    name: string,
    { bucketArn, releaseArn }: { readonly bucketArn: string; readonly releaseArn: string },
  ): string {
    const role = new ProtectedRole(this, 'Role', {
      description: `${name} while it is baked`,
      assumeRolePolicyDocument: assumedBy('ec2.amazonaws.com'),
      managedPolicyArns: [...INSTANCE_PROFILE_POLICIES],
      policyName: 'release',
      statements: [
        allowed(['s3:GetObject'], [releaseArn]),
        // Without this permission, S3 returns 403 instead of 404 for a missing release.
        allowed(['s3:ListBucket'], [bucketArn]),
      ],
    });
    acknowledge(
      role,
      Object.fromEntries(
        INSTANCE_PROFILE_POLICIES.map((arn) => [`AwsSolutions-IAM4[Policy::${arn}]`, MANAGED_POLICY_REASON]),
      ),
    );
    return new CfnInstanceProfile(this, 'Profile', { roles: [role.ref] }).ref;
  }
}

function configurationOf(component: ProjectComponent, region: string): CfnImageRecipe.ComponentConfigurationProperty {
  const componentArn = componentArnIn(component, region);
  if (componentArn === undefined) throw new RangeError(`the component ${component.arns[0]} has no ARN in ${region}`);
  const parameters = Object.entries(component.parameters ?? {}).map(([name, value]) => ({ name, value: [value] }));
  // Image Builder rejects an empty list.
  return { componentArn, ...(parameters.length === 0 ? {} : { parameters }) };
}

const MANAGED_POLICY_REASON =
  'Image Builder requires this managed policy and updates it with its agent. Builds time out without it.';
