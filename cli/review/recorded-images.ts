/** Plans the steps that bring recorded images up to date: a bake, and new image pins for Cassandra nodes. */

import { BAKE_COMMAND, bakedRingImages, imageOfNode } from '../../regions/baked-images.ts';
import { accountsSharingImages } from '../../regions/derived.ts';
import type { Environments } from '../../regions/environments.ts';
import { currentContentHashes } from '../images/current-images.ts';
import { formatNames } from './labels.ts';

export interface DeployStep {
  readonly commands: readonly string[];
  /** A note or manual check that precedes the next step. */
  readonly afterwards?: string;
  /** Set on account setup steps, which environments in the same account share. */
  readonly account?: string;
}

export interface RecordedState {
  /** Whether the newest recorded images were baked from these sources. */
  readonly isCurrent: boolean;
  /** Cassandra nodes that launch an older image than the newest of their region. */
  readonly nodesBehind: readonly { readonly name: string; readonly newest: string }[];
}

/** @returns the state of each environment on recorded images, by name. */
export function readRecordedStates(
  { environments, recordedImages }: Environments,
  folder: string,
): ReadonlyMap<string, RecordedState> {
  const hashes = currentContentHashes(folder, accountsSharingImages(environments));
  const hasNodes = environments.some(({ images, shape }) => images === 'recorded' && 'twoRegions' in shape);
  const isCurrent =
    recordedImages.service[0]?.contentHash === hashes.service &&
    (!hasNodes || recordedImages.ring.some(({ contentHash }) => contentHash === hashes.ring));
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

export function pinSteps(state: RecordedState | undefined): readonly DeployStep[] {
  const byImage = Map.groupBy(state?.nodesBehind ?? [], ({ newest }) => newest);
  if (byImage.size === 0) return [];
  const pins = [...byImage].map(([id, nodes]) => `${formatNames(nodes.map(({ name }) => name))} to ${id}`).join('; ');
  const afterwards = `Cassandra nodes keep their older image. To upgrade them, set \`image\` of ${pins}, and run this review again`;
  return [{ commands: [], afterwards }];
}
