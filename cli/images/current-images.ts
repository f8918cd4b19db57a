/** Computes the content hashes that identify the working tree's AMIs, without building a release. */

import { imagesOf } from '../../lib/model/image/machine-image.ts';
import { CASSANDRA } from '../../lib/model/image/pins.ts';
import { RELEASE_ID_CHARACTERS } from '../../lib/model/image/start-image.ts';
import { packagedRelease } from '../../lib/model/package-root.ts';
import { RELEASE_OF_SOURCES } from '../../lib/model/readable-settings.ts';
import type { ImageKind } from '../../regions/derived.ts';
import { readImageComponents } from '../../regions/image-components.ts';
import { readImagePatch } from '../../regions/image-patch.ts';
import type { BakedRelease } from '../project/recorded-images.ts';
import { findDependentProject } from '../project/root.ts';
import { hashReleaseInputs } from '../release/inputs.ts';
import { cleanSourceCommit } from './commits.ts';

/**
 * @param root the project root, which must be the working directory.
 * @param sharedWith other accounts that may launch the images.
 * @returns a 64-digit hex content hash per image kind.
 */
export function currentContentHashes(
  root: string,
  sharedWith: readonly string[] = [],
): Readonly<Record<ImageKind, string>> {
  // `folder` can be empty: hashing needs only the release's hash, and only a deploy reads the release directory. `ring`
  // is the Cassandra image.
  const release = {
    folder: '',
    contentHash: releaseHash(root),
    imagePatch: readImagePatch(root),
    imageComponents: readImageComponents(root),
  };
  const { service, ring } = imagesOf(release, sharedWith);
  return { service: service.contentHash, ring: ring.contentHash };
}

/** Describes the release that AMIs built from the working tree would contain. @param root the project root. */
export function currentRelease(root: string): BakedRelease {
  const id = releaseHash(root).slice(0, RELEASE_ID_CHARACTERS);
  if (findDependentProject(root) !== undefined)
    return { id, requirements: { cassandraVersion: CASSANDRA.version, ...RELEASE_OF_SOURCES } };
  const commit = cleanSourceCommit(root);
  return { id, requirements: { ...(commit === undefined ? {} : { commit }), ...RELEASE_OF_SOURCES } };
}

function releaseHash(root: string): string {
  return findDependentProject(root) === undefined ? hashReleaseInputs(root) : packagedRelease().contentHash;
}
