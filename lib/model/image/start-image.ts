/**
 * Resolves the AMI that an instance launches from, and the application release that the AMI contains. A `built` image
 * is built (baked) during the deploy. A `recorded` image was baked earlier, and its ID is committed in `regions/`.
 */

import {
  type BakedAmi,
  bakedRingImages,
  bakedServiceImage,
  imageOfNode,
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
import { RELEASE_OF_SOURCES } from '../readable-settings.ts';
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
  /** The first characters of the release's hash. */
  readonly releaseId: string;
  readonly release: RecordedRelease;
}

/** The available images: those built from this checkout, and those recorded by earlier bakes. */
export interface ImageSources {
  readonly built: Images;
  readonly recorded: RecordedImages;
  readonly releases: RecordedReleases;
}

/** The image of every instance in a region except Cassandra nodes. */
export function serviceImage(
  sources: ImageSources,
  { environment, region }: { readonly environment: Environment; readonly region: Region },
): StartImage {
  if (environment.images === 'built') return builtImage(environment, sources.built.service);
  return recordedImage(bakedServiceImage(sources.recorded, environment, region.name), sources);
}

/** The image of a Cassandra node. */
export function ringImage(
  sources: ImageSources,
  { environment, ringNode }: { readonly environment: Environment; readonly ringNode: RingNode },
): StartImage {
  if (environment.images === 'built') return builtImage(environment, sources.built.ring);
  const region = environment.regions.find(({ zones }) => zones.some(({ name }) => name === ringNode.zone));
  if (region === undefined) throw new RangeError(`${environment.name} has no zone ${ringNode.zone}`);
  return recordedImage(imageOfNode(bakedRingImages(sources.recorded, environment, region.name), ringNode), sources);
}

function builtImage(environment: Environment, image: MachineImage): StartImage {
  return withCurrentRelease(`{{resolve:ssm:${imageParameterName(environment, image)}}}`, image);
}

/** If no AMI is recorded yet, assumes this checkout's release, because the first bake will use this checkout. */
function recordedImage(baked: BakedAmi | undefined, { built, releases }: ImageSources): StartImage {
  if (baked === undefined) return withCurrentRelease(NOT_BAKED_IMAGE_ID, built.service);
  const { id, record } = baked;
  const releaseId = record.release;
  const release = releases[releaseId];
  if (release === undefined) throw new RangeError(`release ${releaseId} of image ${id} is not recorded`);
  // The probe's unit came with 0.10.0.
  if (!release.units.includes('picl-idp-probe.service'))
    throw new RangeError(`image ${id} is older than 0.10.0: with 0.10.0, deploy and run ring roll, and then upgrade`);
  return { id, releaseId, release };
}

function withCurrentRelease(id: string, { release }: MachineImage): StartImage {
  return { id, releaseId: release.contentHash.slice(0, RELEASE_ID_CHARACTERS), release: RELEASE_OF_SOURCES };
}
