/** Builds a stack with one Image Builder image from documents that a test supplies. */

import type { AssembledStack, TemplateValue } from '../../../../cli/topology/assembly.ts';

export interface Document {
  readonly name: string;
  readonly phase: string;
  readonly steps: readonly { readonly action: string; readonly inputs: TemplateValue }[];
  /** The parameter values that the recipe passes to the document. */
  readonly parameters?: Readonly<Record<string, string>>;
}

export const bash = (name: string, command: string, phase = 'build'): Document => ({
  name,
  phase,
  steps: [{ action: 'ExecuteBash', inputs: { commands: [command] } }],
});

export function imageStack(region: string, parameter: string, documents: readonly Document[]): AssembledStack {
  const components = documents.map(({ name, phase, steps, parameters = {} }) => ({
    id: `Component-${name}`,
    data: JSON.stringify({ name: `picl-idp-${name}`, schemaVersion: '1.0', phases: [{ name: phase, steps }] }),
    parameters: Object.entries(parameters).map(([Name, value]) => ({ Name, Value: [value] })),
  }));
  const of = (id: string) => ({ 'Fn::GetAtt': [id, 'Arn'] });
  return {
    name: `test-${region}-images`,
    environment: 'test',
    layer: 'images',
    account: '111111111111',
    region,
    dependencies: [],
    terminationProtection: false,
    tags: {},
    executionRoleArn: undefined,
    bootstrap: undefined,
    template: {
      Resources: {
        ...Object.fromEntries(
          components.map(({ id, data }) => [
            id,
            { Type: 'AWS::ImageBuilder::Component', Properties: { Name: `${region}-${id}`, Data: data } },
          ]),
        ),
        Recipe: {
          Type: 'AWS::ImageBuilder::ImageRecipe',
          Properties: {
            Components: components.map(({ id, parameters }) => ({ ComponentArn: of(id), Parameters: parameters })),
          },
        },
        Distribution: {
          Type: 'AWS::ImageBuilder::DistributionConfiguration',
          Properties: {
            Distributions: [{ Region: region, SsmParameterConfigurations: [{ ParameterName: parameter }] }],
          },
        },
        Image: {
          Type: 'AWS::ImageBuilder::Image',
          Properties: { ImageRecipeArn: of('Recipe'), DistributionConfigurationArn: of('Distribution') },
        },
      },
    },
  };
}
