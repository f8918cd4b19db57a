/** Determines which AMIs must be baked before an environment can deploy the current sources. */

import { bakedRingImages, bakedServiceImage } from '../../regions/baked-images.ts';
import {
  accountsSharingImages,
  type BakeLocation,
  bakeLocations,
  bakingAccount,
  type ImageKind,
  imageKinds,
} from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { loadEnvironmentsWithoutImages } from '../project/environments.ts';
import { readRecordedImages } from '../project/recorded-images.ts';
import { currentContentHashes } from './current-images.ts';

/**
 * Reads the record from disk, and does not call AWS. Cassandra nodes keep their image when the sources change, so only
 * a region without any needs a Cassandra image.
 * @param root the project root, which must be the working directory.
 */
export function neededBakes(
  root: string,
  environment: Environment,
  environments: readonly Environment[] = loadEnvironmentsWithoutImages(),
): readonly BakeLocation[] {
  if (environment.images === 'built') return [];
  const recorded = readRecordedImages(root);
  const [newest] = recorded.service;
  const contentHashes = currentContentHashes(root, accountsSharingImages(environments));
  const isCurrent = newest?.contentHash === contentHashes.service && newest.owner === bakingAccount(environment);
  const isNeeded = (kind: ImageKind, regionName: string) => {
    // All environments launch the newest service image, so its successor must exist in each of its regions.
    if (kind === 'service' && !isCurrent && newest?.amis[regionName] !== undefined) return true;
    const region = environment.regions.find(({ name }) => name === regionName);
    if (region === undefined || !imageKinds(environment, region).includes(kind)) return false;
    return kind === 'service'
      ? bakedServiceImage(recorded, environment, regionName) === undefined
      : bakedRingImages(recorded, environment, regionName).length === 0;
  };
  return bakeLocations(environments)
    .map((location) => ({ ...location, kinds: location.kinds.filter((kind) => isNeeded(kind, location.region)) }))
    .filter(({ kinds }) => kinds.length > 0);
}
