/** Runs the guard's rules on stacks of a few resources, which need no synthesis. */

import { compareStacks } from '../../../../cli/guard/compare.ts';
import { judge } from '../../../../cli/guard/verdict.ts';
import type { AssembledStack, Properties, Resource } from '../../../../cli/topology/assembly.ts';
import { stackWith } from '../../../support/stack-with.ts';

export const DATA = 'prod-us-east-1-data';

export function verdictOf(before: readonly AssembledStack[], after: readonly AssembledStack[]) {
  return judge(compareStacks({ before, after }), []);
}

/** The verdict on a change to the properties of the resource `One`. */
export function verdictOfChange(Type: string, before: Properties, after: Properties) {
  const stacks = (Properties: Properties) => [stackWith(DATA, { One: { Type, Properties } })];
  return verdictOf(stacks(before), stacks(after));
}

export function launchTemplate(settings: Readonly<Record<string, string>>, data: Properties = {}): Resource {
  const script = Object.entries(settings)
    .map(([name, value]) => `${name}=${value}\n`)
    .join('');
  return {
    Type: 'AWS::EC2::LaunchTemplate',
    Properties: { LaunchTemplateData: { UserData: { 'Fn::Base64': script }, ...data } },
  };
}

/** The services of prod, and a storage node in each of the regions. */
export function syncStacks(
  regions: readonly string[],
  images = { services: 'ami-new', sync: 'ami-new' },
): AssembledStack[] {
  const nodes = regions.map((region) =>
    stackWith(`prod-${region}-sync`, {
      Template: launchTemplate({ SYNCSTORAGE_PUBLIC_URL: `https://${region}.example` }, { ImageId: images.sync }),
    }),
  );
  return [
    stackWith('prod-us-east-1-services', { Template: launchTemplate({}, { ImageId: images.services }) }),
    ...nodes,
  ];
}
