/** Constructs that build (bake) an AMI with Image Builder, either during a deploy or in a release pipeline. */

import { Fn, Stack } from 'aws-cdk-lib';
import { CfnRole } from 'aws-cdk-lib/aws-iam';
import { CfnDistributionConfiguration, CfnImage, CfnImagePipeline } from 'aws-cdk-lib/aws-imagebuilder';
import { Construct, type IDependable } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { imageTags, pipelineName, RELEASE_OWNER } from '../model/image/image-names.ts';
import { imageParameterName, type MachineImage } from '../model/image/machine-image.ts';
import { assumedBy } from '../model/policy.ts';
import { retainWith } from '../retention.ts';
import { ImageRecipe, type ImageRecipeProps } from './image-recipe.ts';

/** The bake fails unless the new image boots and passes its check within this time. */
const TEST_TIMEOUT_MINUTES = 60;
/**
 * Enhanced metadata lists an image's packages through SSM Inventory. That conflicts with an account-wide inventory
 * association and makes the bake time out. This project does not use the list.
 */
const ENHANCED_METADATA_ENABLED = false;
const LIFECYCLE_POLICY = 'arn:aws:iam::aws:policy/service-role/EC2ImageBuilderLifecycleExecutionPolicy';

export interface BakedImageProps extends Omit<ImageRecipeProps, 'owner'> {
  readonly environment: Environment;
  /** Resources that must exist before the bake, such as its route to the internet, without which it hangs. */
  readonly after: readonly IDependable[];
}

/**
 * An image that is baked during the deploy. The deploy waits for the bake (an estimated 30 minutes) and fails if it
 * fails. Other stacks read the AMI ID from an SSM parameter, and must depend on this one.
 * Resources: an `ImageRecipe`, a distribution configuration, the image and, without `keepsData`, a role that deletes it.
 * Failure behavior: a new content hash creates a new image and retains the old image and parameter, so rollbacks of
 * this stack or its dependents still work. `picl-idp release prune` deletes old images. Deleting the stack deletes its
 * image unless `keepsData` is set. Parameters remain at no cost, and the next bake of the same content overwrites them.
 */
export class BakedImage extends Construct {
  /** The AMI ID, for this stack. CloudFormation would look up the SSM parameter before the bake has written it. */
  readonly imageId: string;

  constructor(scope: Construct, id: string, { environment, after, ...props }: BakedImageProps) {
    super(scope, id);
    const { image } = props;
    const owner = environment.name;
    const recipe = new ImageRecipe(this, 'Recipe', { ...props, owner, logSuffix: stackUuid(Stack.of(this)) });
    const imageResource = new CfnImage(this, 'Image', {
      imageRecipeArn: recipe.recipeArn,
      infrastructureConfigurationArn: recipe.infrastructureArn,
      distributionConfigurationArn: addDistribution(this, owner, image, imageParameterName(environment, image)),
      imageTestsConfiguration: { imageTestsEnabled: true, timeoutMinutes: TEST_TIMEOUT_MINUTES },
      loggingConfiguration: { logGroupName: recipe.logGroupName },
      enhancedImageMetadataEnabled: ENHANCED_METADATA_ENABLED,
      tags: imageTags(owner, image),
      // Without this setting, deleting the resource leaves the AMI and its snapshot behind.
      ...(environment.keepsData ? {} : { deletionSettings: { executionRole: addDeletionRole(this, owner, image) } }),
    });
    imageResource.node.addDependency(...after);
    retainWith(environment, imageResource);
    this.imageId = imageResource.attrImageId;
  }
}

/**
 * An unscheduled pipeline that `npm run release -- bake` starts.
 * Resources: an `ImageRecipe`, a distribution configuration, and the pipeline.
 * Failure behavior: a failed bake leaves the recorded images unchanged and affects no environment.
 */
export class ImagePipeline extends Construct {
  constructor(scope: Construct, id: string, props: Omit<ImageRecipeProps, 'owner'>) {
    super(scope, id);
    const { image } = props;
    const owner = RELEASE_OWNER;
    const recipe = new ImageRecipe(this, 'Recipe', { ...props, owner });
    const tags = imageTags(owner, image);
    new CfnImagePipeline(this, 'Pipeline', {
      name: pipelineName(owner, image.kind),
      description: `Bakes the ${image.kind} image when a release asks for it`,
      imageRecipeArn: recipe.recipeArn,
      infrastructureConfigurationArn: recipe.infrastructureArn,
      distributionConfigurationArn: addDistribution(this, owner, image),
      imageTestsConfiguration: { imageTestsEnabled: true, timeoutMinutes: TEST_TIMEOUT_MINUTES },
      loggingConfiguration: { imageLogGroupName: recipe.logGroupName },
      enhancedImageMetadataEnabled: ENHANCED_METADATA_ENABLED,
      status: 'ENABLED',
      imageTags: tags,
      tags,
    });
  }
}

/** Returns the stack's UUID, which distinguishes it from a deleted stack with the same name. */
function stackUuid({ stackId }: Stack): string {
  return Fn.select(2, Fn.split('/', stackId));
}

/**
 * Configures the AMI's name, tags, launch permissions and SSM parameter. The AMI is not copied to other regions,
 * because each region runs a separate bake.
 */
function addDistribution(scope: Construct, owner: string, image: MachineImage, parameterName?: string): string {
  return new CfnDistributionConfiguration(scope, 'Distribution', {
    name: pipelineName(owner, image.kind),
    distributions: [
      {
        region: Stack.of(scope).region,
        // The CDK passes this object through unchanged, so it uses CloudFormation's property names.
        amiDistributionConfiguration: {
          // AMI names must be unique even if the same content is baked twice, so Image Builder appends the date.
          Name: `${pipelineName(owner, image.kind)}-${image.contentHash.slice(0, 12)}-{{ imagebuilder:buildDate }}`,
          Description: `picl-idp ${image.kind} image, content ${image.contentHash}`,
          AmiTags: imageTags(owner, image),
          ...(image.sharedWith === undefined ? {} : { LaunchPermissionConfiguration: { UserIds: image.sharedWith } }),
        },
        ...(parameterName === undefined
          ? {}
          : { ssmParameterConfigurations: [{ parameterName, dataType: 'aws:ec2:image' }] }),
      },
    ],
  }).attrArn;
}

/** @returns the role's ARN. */
function addDeletionRole(scope: Construct, owner: string, image: MachineImage): string {
  const role = new CfnRole(scope, 'LifecycleRole', {
    description: `removes old ${owner} ${image.kind} images`,
    assumeRolePolicyDocument: assumedBy('imagebuilder.amazonaws.com'),
    managedPolicyArns: [LIFECYCLE_POLICY],
  });
  acknowledge(role, {
    [`AwsSolutions-IAM4[Policy::${LIFECYCLE_POLICY}]`]:
      'The policy allows removal of images and snapshots that carry the tag of Image Builder, and nothing else.',
  });
  return role.attrArn;
}
