/**
 * Resource handlers for Image Builder, which moto lacks. They validate parameters against the service model and check
 * that referenced resources exist. A bake immediately registers an empty AMI under the SSM parameter that launch
 * templates use.
 */

import { items, members, type Properties, type TemplateValue } from '../../../operator/assembly.ts';
import { at, type Made, type ResourceHandler, type ResourceHandlers, type Site, tagMap } from './resource-handler.ts';

/** Maps each ARN resource type to its create operation. */
const PARTS = {
  component: 'CreateComponent',
  'image-recipe': 'CreateImageRecipe',
  'infrastructure-configuration': 'CreateInfrastructureConfiguration',
  'distribution-configuration': 'CreateDistributionConfiguration',
  'lifecycle-policy': 'CreateLifecyclePolicy',
  'image-pipeline': 'CreateImagePipeline',
} as const;

export const IMAGES: ResourceHandlers = {
  'AWS::ImageBuilder::Component': part('component', (_, { Data: data }) => {
    const { phases } = JSON.parse(String(data)) as { phases?: unknown };
    if (!Array.isArray(phases)) throw new RangeError('Data: got a document without phases');
  }),
  'AWS::ImageBuilder::ImageRecipe': part('image-recipe', (site, { Components: components }) => {
    for (const one of items(components)) requireCreated(site, members(one)['ComponentArn']);
  }),
  'AWS::ImageBuilder::InfrastructureConfiguration': part('infrastructure-configuration', async (site, declared) => {
    const { InstanceProfileName, SubnetId, SecurityGroupIds: GroupIds } = declared;
    await site.call('iam:GetInstanceProfile', { InstanceProfileName });
    if (SubnetId !== undefined) await site.call('ec2:DescribeSubnets', { SubnetIds: [SubnetId] });
    if (GroupIds !== undefined) await site.call('ec2:DescribeSecurityGroups', { GroupIds });
  }),
  'AWS::ImageBuilder::DistributionConfiguration': part('distribution-configuration'),
  'AWS::ImageBuilder::LifecyclePolicy': checked('lifecycle-policy'),
  'AWS::ImageBuilder::ImagePipeline': checked('image-pipeline', requireParts),
  'AWS::ImageBuilder::Image': {
    make: async (site, declared) => {
      await site.check('imagebuilder:CreateImage', { ...declared, DeletionSettings: undefined, clientToken: site.id });
      requireParts(site, declared);
      const recipe = String(declared['ImageRecipeArn']);
      const imageId = await bake(site, declared['DistributionConfigurationArn'], recipe.split('/').at(-2) ?? '');
      const arn = `${recipe.replace(':image-recipe/', ':image/')}/1`;
      return { physicalId: arn, attributes: { Arn: arn, ImageId: imageId } };
    },
    modelled: true,
  },
};

type Review = (site: Site, declared: Properties) => Promise<void> | void;

/** Returns a handler for a resource that a bake depends on. */
function part(name: keyof typeof PARTS, review?: Review): ResourceHandler {
  return { ...checked(name, review), modelled: true };
}

function checked(name: keyof typeof PARTS, review?: Review): ResourceHandler {
  return {
    make: async (site, declared): Promise<Made> => {
      const { Version: version, Tags: tags, ...rest } = declared;
      const parameters = { ...rest, semanticVersion: version, tags: tagMap(site, tags), clientToken: site.id };
      await site.check(`imagebuilder:${PARTS[name]}`, parameters);
      await review?.(site, declared);
      const place = [name, String(declared['Name']).toLowerCase(), ...(version === undefined ? [] : [version])].join(
        '/',
      );
      const arn = `arn:aws:imagebuilder:${site.region}:${site.account}:${place}${name === 'component' ? '/1' : ''}`;
      const other = site.registry.byPhysicalId(arn, site.region);
      if (other !== undefined) throw new RangeError(`Name: already used by ${other.stack.name}/${other.id}`);
      return { physicalId: arn, attributes: { Arn: arn } };
    },
  };
}

function requireParts(site: Site, declared: Properties): void {
  for (const name of ['ImageRecipeArn', 'InfrastructureConfigurationArn', 'DistributionConfigurationArn']) {
    requireCreated(site, declared[name]);
  }
}

function requireCreated(site: Site, arn: TemplateValue | undefined): void {
  if (site.registry.byPhysicalId(String(arn), site.region) === undefined) throw new RangeError(`${arn} does not exist`);
}

/**
 * Registers an AMI in each region of the distribution configuration.
 * @returns the AMI ID in the stack's region.
 */
async function bake(site: Site, distributionArn: TemplateValue | undefined, name: string): Promise<string> {
  const distribution = site.registry.byPhysicalId(String(distributionArn), site.region)?.declared;
  let baked = '';
  for (const { Region: region, SsmParameterConfigurations: places } of items(distribution?.['Distributions']).map(
    members,
  )) {
    const place = { region: String(region) };
    const image = await site.call(
      'ec2:RegisterImage',
      { Name: `${name}-${site.id}`, RootDeviceName: '/dev/sda1' },
      place,
    );
    const imageId = String(at(image, 'ImageId'));
    if (place.region === site.region) baked = imageId;
    for (const { ParameterName: Name } of items(places).map(members)) {
      // Moto does not validate the `aws:ec2:image` data type, so a plain string is equivalent.
      await site.call('ssm:PutParameter', { Name, Value: imageId, Type: 'String', Overwrite: true }, place);
    }
  }
  return baked;
}
