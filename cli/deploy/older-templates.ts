/** Adapts the archived templates of versions before 0.5.0, so that AWS accepts a rollback to them. */

import { asObject, type Resource, type Template } from '../topology/assembly.ts';
import { AMI_PARAMETER_PREFIX, LAUNCH_TEMPLATE } from '../topology/instance-groups.ts';

/** Changes neither the images nor the settings. A newer template is returned as it is. */
export function withAcceptedReferences(archived: Template, deployed: Template): Template {
  return withOutputParameters(withRealAmiIds(archived), deployed);
}

/** An instance refresh needs a real AMI id. */
function withRealAmiIds(template: Template): Template {
  const resources = { ...template.Resources };
  const [imageLogicalId] = entriesOfType(template, 'AWS::ImageBuilder::Image')[0] ?? [];
  for (const [id, launch] of entriesOfType(template, LAUNCH_TEMPLATE)) {
    const image = String(asObject(launch.Properties?.['LaunchTemplateData'])['ImageId']);
    const amiId = imageLogicalId === undefined ? `{{${image}}}` : { 'Fn::GetAtt': [imageLogicalId, 'ImageId'] };
    if (image.startsWith(AMI_PARAMETER_PREFIX)) resources[id] = replaced(launch, image, amiId);
  }
  return { ...template, Resources: resources };
}

/** User data must read another region's outputs through the deployed stack's parameters. */
function withOutputParameters(template: Template, deployed: Template): Template {
  const resources = { ...template.Resources };
  for (const [parameterId, parameter] of entriesOfType(deployed, 'AWS::SSM::Parameter')) {
    const output = parameter.Properties?.['Value'];
    for (const [id, launch] of entriesOfType({ Resources: resources }, LAUNCH_TEMPLATE)) {
      if (!JSON.stringify(launch).includes(JSON.stringify(output))) continue;
      resources[id] = replaced(launch, output, { 'Fn::GetAtt': [parameterId, 'Value'] });
      resources[parameterId] = parameter;
    }
  }
  return { ...template, Resources: resources };
}

function entriesOfType({ Resources }: Template, type: string): readonly (readonly [string, Resource])[] {
  return Object.entries(Resources).filter(([, { Type }]) => Type === type);
}

function replaced(resource: Resource, from: unknown, to: unknown): Resource {
  return JSON.parse(JSON.stringify(resource).replaceAll(JSON.stringify(from), JSON.stringify(to)));
}
