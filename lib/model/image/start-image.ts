/**
 * Resolves the AMI that an instance launches from, and whether it can be deployed. A `built` image is built (baked)
 * during the deploy. A `recorded` image was baked earlier, and its ID is committed in `regions/`.
 */

import {
  bakedRingImages,
  bakedServiceImage,
  imageOfNode,
  isImageTooOld,
  NOT_BAKED_IMAGE_ID,
} from '../../../regions/baked-images.ts';
import type {
  Environment,
  RecordedImages,
  RecordedRelease,
  RecordedReleases,
  Region,
  RingNode,
} from '../../../regions/schema.ts';
import { type Images, imageParameterName, type MachineImage } from './machine-image.ts';

/** The length of a release ID, which is a prefix of the release's hash. */
export const RELEASE_ID_CHARACTERS = 12;

export interface StartImage {
  /**
   * The launch template's image ID.
   * - For a built image, it is `{{resolve:ssm:NAME}}`, which CloudFormation replaces with the AMI ID. An export would
   * not do, because the ID changes with each bake. EC2's own `resolve:ssm:NAME` would prevent instance refreshes.
   * - For a recorded image, it is the literal AMI ID, so that reviewers see when it changes. Before the first bake, it
   * is `NOT_BAKED_IMAGE_ID`.
   */
  readonly id: string;
  /** Why CloudFormation must reject the stacks that launch the image. @default - they can be deployed */
  readonly refusal?: 'not-baked' | 'other-release' | 'too-old';
  /** The release of a recorded Cassandra image, which a deploy never replaces. @default - that of the sources */
  readonly release?: RecordedRelease | undefined;
}

const NOT_BAKED: StartImage = { id: NOT_BAKED_IMAGE_ID, refusal: 'not-baked' };

/** The available images: those built from this checkout, and those recorded by earlier bakes. */
export interface ImageSources {
  readonly built: Images;
  readonly recorded: RecordedImages;
  readonly releases: RecordedReleases;
}

/** The image of every instance in a region except Cassandra nodes. It must contain the release of the sources. */
export function serviceImage(
  sources: ImageSources,
  { environment, region }: { readonly environment: Environment; readonly region: Region },
): StartImage {
  if (environment.images === 'built') return builtImage(environment, sources.built.service);
  const baked = bakedServiceImage(sources.recorded, environment, region.name);
  if (baked === undefined) return NOT_BAKED;
  const { id, record } = baked;
  if (isImageTooOld(record, sources.releases)) return { id, refusal: 'too-old' };
  const releaseId = sources.built.service.release.contentHash.slice(0, RELEASE_ID_CHARACTERS);
  return record.release === releaseId ? { id } : { id, refusal: 'other-release' };
}

/** The image of a Cassandra node. */
export function ringImage(
  sources: ImageSources,
  { environment, ringNode }: { readonly environment: Environment; readonly ringNode: RingNode },
): StartImage {
  if (environment.images === 'built') return builtImage(environment, sources.built.ring);
  const region = environment.regions.find(({ zones }) => zones.some(({ name }) => name === ringNode.zone));
  if (region === undefined) throw new RangeError(`${environment.name} has no zone ${ringNode.zone}`);
  const baked = imageOfNode(bakedRingImages(sources.recorded, environment, region.name), ringNode);
  // The rules for `regions/` have checked that the release is recorded.
  return baked === undefined ? NOT_BAKED : { id: baked.id, release: sources.releases[baked.record.release ?? ''] };
}

function builtImage(environment: Environment, image: MachineImage): StartImage {
  return { id: `{{resolve:ssm:${imageParameterName(environment, image)}}}` };
}
