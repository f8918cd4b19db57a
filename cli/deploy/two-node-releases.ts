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
 * @param comparison the changes from the deployed templates to the new ones
 * @param newRelease the release that is about to be deployed
 * @returns the comparison, with a refusal if two storage nodes could meet an old or new release that supports only one
 */
export function withTwoNodeRefusals(comparison: Comparison, state: AccountState, newRelease: Sources): Comparison {
  const supportingAmis = listSupportingAmis(state, newRelease);
  const isSupportedBefore = supportsTwoNodes(state.deployed, (ami) => supportingAmis.includes(ami));
  const isSupportedAfter = newRelease.supportsTwoNodes === true;
  // Each callback says whether a given AMI supports two nodes. They ignore their argument, because the comparison has
  // replaced all AMI names with a placeholder.
  return withReleaseRefusals(comparison, { before: () => isSupportedBefore, after: () => isSupportedAfter });
}

/** Lists the AMIs that are known to support two storage nodes. */
function listSupportingAmis({ record }: AccountState, newRelease: Sources): readonly string[] {
  const { current, previous, rollout } = record.value;
  // Instances may run the release of either of the last two finished deploys. After an unfinished deploy, they may
  // also run the release that it started from, or the new one.
  const candidates = [current, previous, rollout?.from, newRelease].filter((release) => release !== undefined);
  const supporting = candidates.filter((release) => release.supportsTwoNodes);
  return supporting.flatMap((release) => serviceImagesOf(release.stacks));
}
