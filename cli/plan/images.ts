/**
 * Determines whether the stacks' AMIs have been baked (built). Until then, launch templates have a
 * placeholder AMI id.
 */

import { isPlaceholderImage, NOT_BAKED_RULE } from '../../regions/baked-images.ts';
import { type AssembledStack, asObject, objectsIn, resourcesOf } from '../topology/assembly.ts';
import { imageOf } from '../topology/instance-groups.ts';

export function imagesIn(stacks: readonly AssembledStack[]): readonly string[] {
  return resourcesOf(stacks, 'AWS::EC2::LaunchTemplate').map(imageOf);
}

/** Whether a launch template still has a placeholder AMI id. If so, a deploy fails until the AMIs are baked. */
export function hasPlaceholderAmi(stacks: readonly AssembledStack[]): boolean {
  return imagesIn(stacks).some(isPlaceholderImage);
}

/** Why CloudFormation would reject one of the stacks for its AMI, with the way to go on. */
export function imageRefusalIn(stacks: readonly AssembledStack[]): string | undefined {
  const assertions = stacks.flatMap(({ template }) =>
    objectsIn(asObject(template.Rules?.[NOT_BAKED_RULE])['Assertions']),
  );
  return assertions[0]?.['AssertDescription']?.toString();
}

/** Whether every AMI id is a placeholder, which means that these stacks have never launched an instance. */
export function isNeverBaked(stacks: readonly AssembledStack[]): boolean {
  return hasPlaceholderAmi(stacks) && imagesIn(stacks).every(isPlaceholderImage);
}

export function isFirstBake(before: string, after: string): boolean {
  return isPlaceholderImage(before) && !isPlaceholderImage(after);
}
