/**
 * Plans the steps in `npm run review` that update recorded images, which are the prebuilt AMIs listed in
 * `regions/recorded-images.json`.
 * The steps are a bake (an AMI build), and pinning the Cassandra nodes to the new AMI.
 */

import { BAKE_COMMAND, bakedRingImages, imageOfNode } from '../../regions/baked-images.ts';
import { accountsSharingImages } from '../../regions/derived.ts';
import type { Environments } from '../../regions/environments.ts';
import { currentContentHashes } from '../images/current-images.ts';
import { formatNames } from './labels.ts';

export interface DeployStep {
  readonly commands: readonly string[];
  /** A note or manual check that is printed after the commands. */
  readonly afterwards?: string;
  /**
   * The AWS account id. It is set only on account setup steps, which are listed once for all environments in that
   * account.
   */
  readonly account?: string;
}

export interface RecordedState {
  /** Whether the newest recorded images were baked from the working tree's sources. */
  readonly isCurrent: boolean;
  /** The Cassandra nodes that do not use their region's newest AMI. `newest` is the id of that AMI. */
  readonly nodesBehind: readonly { readonly name: string; readonly newest: string }[];
}

/** @returns the state of each environment that uses recorded images, by environment name. */
export function readRecordedStates(
  { environments, recordedImages }: Environments,
  folder: string,
): ReadonlyMap<string, RecordedState> {
  const hashes = currentContentHashes(folder, accountsSharingImages(environments));
  const needsCassandraImage = environments.some(({ images, shape }) => images === 'recorded' && 'twoRegions' in shape);
  const isCurrent =
    recordedImages.service[0]?.contentHash === hashes.service &&
    (!needsCassandraImage || recordedImages.ring.some(({ contentHash }) => contentHash === hashes.ring));
  const states = environments
    .filter(({ images }) => images === 'recorded')
    .map((environment) => {
      const nodesBehind = environment.regions.flatMap((region) => {
        const images = bakedRingImages(recordedImages, environment, region.name);
        const newest = images[0]?.id;
        if (newest === undefined) return [];
        return region.ringNodes
          .filter((node) => imageOfNode(images, node)?.id !== newest)
          .map(({ name }) => ({ name, newest }));
      });
      return [environment.name, { isCurrent, nodesBehind }] as const;
    });
  return new Map(states);
}

/** The step for code changes that no recorded image includes yet. */
export const REBAKE_STEP: DeployStep = {
  commands: [BAKE_COMMAND, 'npm run snapshots'],
  afterwards:
    'this bakes the changed programs, in the account that bakes; commit the image ids and run this review again, which then deploys them',
};

/** Returns a reminder to update the `image` setting of Cassandra nodes that are pinned to an older AMI. */
export function cassandraAmiReminderSteps(state: RecordedState | undefined): readonly DeployStep[] {
  const byImage = Map.groupBy(state?.nodesBehind ?? [], ({ newest }) => newest);
  if (byImage.size === 0) return [];
  const pins = [...byImage].map(([id, nodes]) => `${formatNames(nodes.map(({ name }) => name))} to ${id}`).join('; ');
  const afterwards = `Cassandra nodes keep their older image. To upgrade them, set \`image\` of ${pins}, and run this review again`;
  return [{ commands: [], afterwards }];
}
