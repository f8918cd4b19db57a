/**
 * Records the AMIs built from the current sources in `regions/recorded-images.json`, for the `bake` and `record`
 * subcommands of `npm run release`.
 */

import { imagesOfNodes } from '../../regions/baked-images.ts';
import { accountsSharingImages, bakeLocations, IMAGE_KINDS, type ImageKind } from '../../regions/derived.ts';
import type { Environment, RecordedImages } from '../../regions/schema.ts';
import { currentContentHashes, currentRelease } from './current-images.ts';
import { addRecordedImage, readRecordedImages, writeRecordedImages } from './recorded-file.ts';

export type AmisByRegion = Readonly<Record<string, string>>;

/**
 * Adds AMIs to the file. It does not check that they match the sources; `npm run release -- verify` does.
 * @param amisByKind AMI ids by image kind. A kind without ids is left unchanged.
 * @throws RangeError if the ids of a kind do not cover exactly the regions that need that kind, or if an AMI that a
 * Cassandra node uses would be replaced.
 */
export function recordImages(
  root: string,
  environments: readonly Environment[],
  amisByKind: Readonly<Record<ImageKind, AmisByRegion>>,
): void {
  const recorded: { -readonly [Kind in ImageKind]: RecordedImages[Kind] } = { ...readRecordedImages(root) };
  const cassandraAmiIds = imagesOfNodes(recorded, environments);
  const sharedWith = [...accountsSharingImages(environments)];
  const contentHashes = currentContentHashes(root, sharedWith);
  const release = currentRelease(root);
  for (const kind of IMAGE_KINDS) {
    const amis = amisByKind[kind];
    const givenRegions = Object.keys(amis);
    if (givenRegions.length === 0) continue;
    const locations = bakeLocations(environments).filter(({ kinds }) => kinds.includes(kind));
    const regions = locations.map(({ region }) => region);
    if (givenRegions.toSorted().join() !== regions.toSorted().join())
      throw new RangeError(
        `--${kind} must be given once for each of ${regions.join(', ')}; got ${givenRegions.join(', ')}`,
      );
    const existingEntry = recorded[kind].find(({ contentHash }) => contentHash === contentHashes[kind]);
    const replacedAmisInUse = Object.entries(existingEntry?.amis ?? {}).filter(
      ([region, id]) => cassandraAmiIds.includes(id) && amis[region] !== id,
    );
    if (replacedAmisInUse.length > 0) {
      const amiList = replacedAmisInUse.map(([region, id]) => `${region}=${id}`).join(', ');
      throw new RangeError(
        `Cassandra nodes launch ${amiList}, recorded for the same sources. To replace them, remove that entry from regions/recorded-images.json first`,
      );
    }
    const owner = locations[0]?.account ?? '';
    const sharing = sharedWith.length === 0 ? {} : { sharedWith };
    const newEntry = { contentHash: contentHashes[kind], owner, ...sharing, amis, release: release.id };
    recorded[kind] = addRecordedImage(recorded[kind], newEntry, cassandraAmiIds);
  }
  writeRecordedImages(root, recorded, release);
}
