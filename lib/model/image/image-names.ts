/**
 * Names and tags that AMIs, Image Builder pipelines and the release tools share. There are two kinds of AMI: `ring` for
 * Cassandra nodes, and `service` for all other instances.
 */

import type { ImageKind } from '../../../regions/derived.ts';
import type { MachineImage } from './machine-image.ts';

/** An image's owner is the environment that built it, or this value if a release pipeline built it. */
export const RELEASE_OWNER = 'release';

/** Tag on images: owner and kind, for example `release-service`. */
export const IMAGE_TAG = 'picl-idp:image';
/** Tag on images and on pipelines: the content hash, 64 hexadecimal digits. */
export const CONTENT_HASH_TAG = 'picl-idp:content-hash';
/** Tag on build instances: the pipeline's name. */
export const BAKE_TAG = 'picl-idp:bakes';

/** Image Builder uses the first available type. Both are arm64, like the image. */
export const BAKING_INSTANCE_TYPES: readonly string[] = ['c7g.large', 'm7g.large'];

/** Image Builder can write to log groups with this prefix without an extra role. */
export const BAKE_LOG_PREFIX = '/aws/imagebuilder/';

/** Image Builder requires both policies on the build instance. Without them, a build times out with no explanation. */
export const INSTANCE_PROFILE_POLICIES = [
  'arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore',
  'arn:aws:iam::aws:policy/EC2InstanceProfileForImageBuilder',
] as const;

/** The construct IDs of the images. Changing an ID rebuilds that image. */
export const IMAGE_IDS: Readonly<Record<ImageKind, string>> = { service: 'Service', ring: 'Ring' };

/** A pipeline's name, which is also the name prefix of its related resources. */
export function pipelineName(owner: string, kind: ImageKind): string {
  return `picl-idp-${owner}-${kind}`;
}

/** The ARN of the release pipeline for one kind of image. */
export function releasePipelineArn({
  account,
  region,
  kind,
}: {
  readonly account: string;
  readonly region: string;
  readonly kind: ImageKind;
}): string {
  return `arn:aws:imagebuilder:${region}:${account}:image-pipeline/${pipelineName(RELEASE_OWNER, kind)}`;
}

export function imageTagValue(owner: string, kind: ImageKind): string {
  return `${owner}-${kind}`;
}

/** The tags for an image and for the resources that build it. */
export function imageTags(owner: string, { kind, contentHash }: Pick<MachineImage, 'kind' | 'contentHash'>) {
  return { [IMAGE_TAG]: imageTagValue(owner, kind), [CONTENT_HASH_TAG]: contentHash };
}
