/** Builds an `AssembledStack` around resources that a test declares inline. */

import type { AssembledStack, Template } from '../../cli/topology/assembly.ts';

export interface StackOptions extends Partial<Omit<AssembledStack, 'name' | 'template'>> {
  readonly outputs?: Template['Outputs'];
}

/** @param name may encode the environment, region and layer, as in `prod-us-east-1-data`. */
export function stackWith(
  name: string,
  resources: Template['Resources'],
  { outputs, ...others }: StackOptions = {},
): AssembledStack {
  const [, environment = 'prod', region = 'eu-west-1', layer = 'test'] =
    /^([a-z]+)-([a-z]+-[a-z]+-\d)-(.+)$/.exec(name) ?? [];
  return {
    name,
    environment,
    region,
    layer,
    account: '333333333333',
    dependencies: [],
    terminationProtection: false,
    tags: {},
    executionRoleArn: undefined,
    bootstrap: undefined,
    ...others,
    template: { Resources: resources, ...(outputs === undefined ? {} : { Outputs: outputs }) },
  };
}
