/**
 * Records the AMIs built from the current sources in `regions/recorded-images.json`, for the `bake` and `record`
 * subcommands of `picl-idp release`.
 */

import { imagesOfNodes } from '../../regions/baked-images.ts';
import { accountsSharingImages, bakeLocations, IMAGE_KINDS, type ImageKind } from '../../regions/derived.ts';
import type { Environment, RecordedImages } from '../../regions/schema.ts';
import { addRecordedImage, readRecordedImages, writeRecordedImages } from '../project/recorded-images.ts';
import { currentContentHashes, currentRelease } from './current-images.ts';

export type AmisByRegion = Readonly<Record<string, string>>;

interface RecordOptions {
  /** Accepts any subset of the regions, and keeps the other regions' AMIs of the same sources. @default false */
  readonly isPartial?: boolean;
  /** The content hashes from the start of the bake, which the sources must still have. @default - not checked */
  readonly bakedHashes?: Readonly<Record<ImageKind, string>>;
}

/**
 * Adds AMIs to the file. It does not check that they match the sources; `picl-idp release verify` does.
 * @param amisByKind AMI ids by image kind. A kind without ids is left unchanged.
 * @throws RangeError if the ids of a kind do not cover exactly the regions that need that kind, or if an AMI that a
 * Cassandra node uses would be replaced.
 */
export function recordImages(
  root: string,
  environments: readonly Environment[],
  amisByKind: Readonly<Record<ImageKind, AmisByRegion>>,
  { isPartial = false, bakedHashes }: RecordOptions = {},
): void {
  const recorded: { -readonly [Kind in ImageKind]: RecordedImages[Kind] } = { ...readRecordedImages(root) };
  const cassandraAmiIds = imagesOfNodes(recorded, environments);
  const sharedWith = [...accountsSharingImages(environments)];
  const sharing = sharedWith.length === 0 ? {} : { sharedWith };
  const contentHashes = currentContentHashes(root, sharedWith);
  if (bakedHashes && IMAGE_KINDS.some((kind) => bakedHashes[kind] !== contentHashes[kind]))
    throw new Error('the sources changed during the bake, so nothing was recorded: run this command again');
  const release = currentRelease(root);
  for (const kind of IMAGE_KINDS) {
    const givenRegions = Object.keys(amisByKind[kind]);
    if (givenRegions.length === 0) continue;
    const locations = bakeLocations(environments).filter(({ kinds }) => kinds.includes(kind));
    const regions = locations.map(({ region }) => region);
    if (!isPartial && givenRegions.toSorted().join() !== regions.toSorted().join())
      throw new RangeError(
        `--${kind} must be given once for each of ${regions.join(', ')}; got ${givenRegions.join(', ')}`,
      );
    const existingEntry = recorded[kind].find(({ contentHash }) => contentHash === contentHashes[kind]);
    const owner = locations[0]?.account ?? '';
    const keptAmis = isPartial && existingEntry?.owner === owner ? existingEntry.amis : {};
    const amis = { ...keptAmis, ...amisByKind[kind] };
    checkNotReplaced(existingEntry?.amis ?? {}, amis, cassandraAmiIds);
    const newEntry = { contentHash: contentHashes[kind], owner, ...sharing, amis, release: release.id };
    recorded[kind] = addRecordedImage(recorded[kind], newEntry, cassandraAmiIds);
  }
  // Adding a region to an older entry would make that AMI the default of the region's nodes.
  const remainingIds = imagesOfNodes(recorded, environments);
  const abandonedIds = new Set(cassandraAmiIds.filter((id) => !remainingIds.includes(id)));
  if (abandonedIds.size > 0)
    throw new RangeError(
      `Cassandra nodes would stop launching ${[...abandonedIds].join(', ')}: set their \`image\` in regions/ first`,
    );
  writeRecordedImages(root, recorded, release);
}

function checkNotReplaced(before: AmisByRegion, after: AmisByRegion, cassandraAmiIds: readonly string[]): void {
  const replaced = Object.entries(before).filter(
    ([region, id]) => cassandraAmiIds.includes(id) && after[region] !== id,
  );
  if (replaced.length === 0) return;
  const amiList = replaced.map(([region, id]) => `${region}=${id}`).join(', ');
  throw new RangeError(
    `Cassandra nodes launch ${amiList}, recorded for the same sources. To replace them, remove that entry from regions/recorded-images.json first`,
  );
}
