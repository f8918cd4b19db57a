/** Finds for `picl-idp review` which recorded images need a bake, and which Cassandra nodes keep an older image. */

import { bakedRingImages, imageOfNode } from '../../regions/baked-images.ts';
import type { BakeLocation } from '../../regions/derived.ts';
import type { Environments } from '../../regions/environments.ts';
import { neededBakes } from '../images/needed.ts';
import { formatNames } from '../plan/labels.ts';
import { followUp, type Step } from '../plan/step.ts';

export interface RecordedState {
  /** The images that a deploy of the working tree bakes first. */
  readonly bakes: readonly BakeLocation[];
  /** The Cassandra nodes that do not use their region's newest AMI. `newest` is the id of that AMI. */
  readonly nodesBehind: readonly { readonly name: string; readonly newest: string }[];
}

/** @returns the state of each environment that uses recorded images, by environment name. */
export function readRecordedStates(
  { environments, recordedImages }: Pick<Environments, 'environments' | 'recordedImages'>,
  folder: string,
): ReadonlyMap<string, RecordedState> {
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
      return [environment.name, { bakes: neededBakes(folder, environment, environments), nodesBehind }] as const;
    });
  return new Map(states);
}

/** Returns a reminder to update the `image` setting of Cassandra nodes that are pinned to an older AMI. */
export function cassandraAmiReminderSteps(state: RecordedState | undefined): readonly Step[] {
  const byImage = Map.groupBy(state?.nodesBehind ?? [], ({ newest }) => newest);
  if (byImage.size === 0) return [];
  const pins = [...byImage].map(([id, nodes]) => `${formatNames(nodes.map(({ name }) => name))} to ${id}`).join('; ');
  const afterwards = `Cassandra nodes keep their older image. To upgrade them, set \`image\` of ${pins}, and run this review again`;
  return [followUp('upgrade the Cassandra nodes', afterwards)];
}
