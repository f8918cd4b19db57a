/**
 * Handlers with which `npm run trial` emulates Image Builder resources, which moto (the AWS API mock) lacks. They
 * validate parameters against the service model and check that referenced resources exist. An image build (a bake) only
 * registers an empty AMI under the SSM parameter that launch templates use.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import {
  type CreateResult,
  type ResourceContext,
  type ResourceHandler,
  type ResourceHandlers,
  tagMap,
  valueAtPath,
} from './resource-handler.ts';

/** Maps each ARN resource type to its create operation. */
const CREATE_OPERATIONS = {
  component: 'CreateComponent',
  'image-recipe': 'CreateImageRecipe',
  'infrastructure-configuration': 'CreateInfrastructureConfiguration',
  'distribution-configuration': 'CreateDistributionConfiguration',
  'lifecycle-policy': 'CreateLifecyclePolicy',
  'image-pipeline': 'CreateImagePipeline',
} as const;

export const IMAGE_BUILDER_HANDLERS: ResourceHandlers = {
  'AWS::ImageBuilder::Component': modelledHandler('component', (_, { Data: data }) => {
    const { phases } = JSON.parse(String(data)) as { phases?: unknown };
    if (!Array.isArray(phases)) throw new RangeError('Data: got a document without phases');
  }),
  'AWS::ImageBuilder::ImageRecipe': modelledHandler('image-recipe', (context, { Components: components }) => {
    for (const component of asArray(components)) requireCreated(context, asObject(component)['ComponentArn']);
  }),
  'AWS::ImageBuilder::InfrastructureConfiguration': modelledHandler(
    'infrastructure-configuration',
    async (context, declared) => {
      const { InstanceProfileName, SubnetId, SecurityGroupIds: GroupIds } = declared;
      await context.call('iam:GetInstanceProfile', { InstanceProfileName });
      if (SubnetId !== undefined) await context.call('ec2:DescribeSubnets', { SubnetIds: [SubnetId] });
      if (GroupIds !== undefined) await context.call('ec2:DescribeSecurityGroups', { GroupIds });
    },
  ),
  'AWS::ImageBuilder::DistributionConfiguration': modelledHandler('distribution-configuration'),
  'AWS::ImageBuilder::LifecyclePolicy': validatingHandler('lifecycle-policy'),
  'AWS::ImageBuilder::ImagePipeline': validatingHandler('image-pipeline', requireBakeInputs),
  'AWS::ImageBuilder::Image': {
    create: async (context, declared) => {
      await context.check('imagebuilder:CreateImage', {
        ...declared,
        DeletionSettings: undefined,
        clientToken: context.id,
      });
      requireBakeInputs(context, declared);
      const recipe = String(declared['ImageRecipeArn']);
      const imageId = await bake(context, declared['DistributionConfigurationArn'], recipe.split('/').at(-2) ?? '');
      const arn = `${recipe.replace(':image-recipe/', ':image/')}/1`;
      return { physicalId: arn, attributes: { Arn: arn, ImageId: imageId } };
    },
    modelled: true,
  },
};

type Validate = (context: ResourceContext, declared: Properties) => Promise<void> | void;

/**
 * Returns a handler for a resource that a bake depends on. The trial reports such a resource as `modelled` (its effects
 * are emulated) rather than only validated.
 */
function modelledHandler(name: keyof typeof CREATE_OPERATIONS, validate?: Validate): ResourceHandler {
  return { ...validatingHandler(name, validate), modelled: true };
}

function validatingHandler(name: keyof typeof CREATE_OPERATIONS, validate?: Validate): ResourceHandler {
  return {
    create: async (context, declared): Promise<CreateResult> => {
      const { Version: version, Tags: tags, ...rest } = declared;
      const parameters = { ...rest, semanticVersion: version, tags: tagMap(context, tags), clientToken: context.id };
      await context.check(`imagebuilder:${CREATE_OPERATIONS[name]}`, parameters);
      await validate?.(context, declared);
      const arnResource = [
        name,
        String(declared['Name']).toLowerCase(),
        ...(version === undefined ? [] : [version]),
      ].join('/');
      const arn = `arn:aws:imagebuilder:${context.region}:${context.account}:${arnResource}${name === 'component' ? '/1' : ''}`;
      const conflicting = context.registry.byPhysicalId(arn, context.region);
      if (conflicting !== undefined)
        throw new RangeError(`Name: already used by ${conflicting.stack.name}/${conflicting.id}`);
      return { physicalId: arn, attributes: { Arn: arn } };
    },
  };
}

function requireBakeInputs(context: ResourceContext, declared: Properties): void {
  for (const name of ['ImageRecipeArn', 'InfrastructureConfigurationArn', 'DistributionConfigurationArn']) {
    requireCreated(context, declared[name]);
  }
}

function requireCreated(context: ResourceContext, arn: TemplateValue | undefined): void {
  if (context.registry.byPhysicalId(String(arn), context.region) === undefined)
    throw new RangeError(`${arn} does not exist`);
}

/**
 * Registers an AMI in each region of the distribution configuration.
 * @returns the AMI ID in the stack's region.
 */
export async function bake(
  context: ResourceContext,
  distributionArn: TemplateValue | undefined,
  name: string,
): Promise<string> {
  const distribution = context.registry.byPhysicalId(String(distributionArn), context.region)?.declared;
  let localImageId = '';
  for (const {
    Region: region,
    SsmParameterConfigurations: ssmParameters,
    AmiDistributionConfiguration: ami,
  } of asArray(distribution?.['Distributions']).map(asObject)) {
    const callOptions = { region: String(region) };
    const image = await context.call(
      'ec2:RegisterImage',
      { Name: `${name}-${context.id}`, RootDeviceName: '/dev/sda1' },
      callOptions,
    );
    const imageId = String(valueAtPath(image, 'ImageId'));
    const Tags = Object.entries(asObject(valueAtPath(ami, 'AmiTags'))).map(([Key, Value]) => ({ Key, Value }));
    if (Tags.length > 0) await context.call('ec2:CreateTags', { Resources: [imageId], Tags }, callOptions);
    if (callOptions.region === context.region) localImageId = imageId;
    for (const { ParameterName: Name } of asArray(ssmParameters).map(asObject)) {
      // Moto does not validate the `aws:ec2:image` data type, so a plain string is equivalent.
      await context.call('ssm:PutParameter', { Name, Value: imageId, Type: 'String', Overwrite: true }, callOptions);
    }
  }
  return localImageId;
}
