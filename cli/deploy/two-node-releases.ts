/**
 * Stops a deploy that would add a second storage node while instances run code that knows only one. Templates do not
 * show which code an AMI holds, so this module looks the AMIs up in the deploy record.
 */

import { type Comparison, withReleaseRefusals } from '../guard/compare.ts';
import { supportsTwoNodes } from '../guard/sync-node.ts';
import type { AccountState } from './account-state.ts';
import { serviceImagesOf } from './record.ts';
import type { Sources } from './sources.ts';

/**
 * Adds a refusal to the comparison for each such change.
 * @param sources the release that is about to be deployed
 */
export function withTwoNodeRefusals(comparison: Comparison, state: AccountState, sources: Sources): Comparison {
  const twoNodeImages = listTwoNodeImages(state, sources);
  const isDeployedCodeReady = supportsTwoNodes(state.deployed, (image) => twoNodeImages.includes(image));
  const isNewCodeReady = sources.supportsTwoNodes === true;
  // The guard asks once per AMI, but the compared templates hide the AMI names, so all AMIs get the same reply.
  return withReleaseRefusals(comparison, { before: () => isDeployedCodeReady, after: () => isNewCodeReady });
}

/** Lists the AMIs of the releases that are known to support two storage nodes. */
function listTwoNodeImages({ record }: AccountState, sources: Sources): readonly string[] {
  const { current, previous, rollout } = record.value;
  // After an unfinished deploy, instances may run the release that it replaced (`rollout.from`), or the new one.
  const releases = [current, previous, rollout?.from, sources];
  return releases.flatMap((release) => (release?.supportsTwoNodes ? serviceImagesOf(release.stacks) : []));
}
