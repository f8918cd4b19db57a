/** Finds what the sources would delete or replace in the deployed stacks, and which of their changes are refused. */

import { parseAccepted } from '../guard/accepted.ts';
import { type Comparison, compareStacks, withReleaseRefusals } from '../guard/compare.ts';
import { asSnapshot } from '../guard/snapshot.ts';
import { supportsTwoNodes } from '../guard/sync-node.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { AccountState } from './account-state.ts';
import { asReturnedByAws, isUnusable, readStacks } from './deployed-stacks.ts';
import { type DeployRecord, serviceImagesOf } from './record.ts';
import type { Sources } from './sources.ts';

/** Runs the comparison of `npm run guard`, against the deployed templates instead of those of a base commit. */
export async function compareWithDeployed({ deployed, record }: AccountState, sources: Sources): Promise<Comparison> {
  const deployedPipelines = await readDeployedPipelines(sources);
  // `regions/accepted-changes.txt` can also declare an environment as never deployed. Those lines are ignored here,
  // because the account itself shows what is deployed.
  const accepted = { resources: newlyAcceptedResources(record.value, sources), neverDeployed: [] };
  const before = [...deployed, ...deployedPipelines].map(comparable);
  const after = [...sources.stacks, ...sources.pipelineStacks].map(comparable);
  const operatorSettings = { before: record.value.logSetup?.settings, after: sources.logSetup?.settings ?? {} };
  const comparison = compareStacks({ before, after, operatorSettings }, accepted);

  // Two Sync storage nodes are refused beside a release that supports only one. `withReleaseRefusals` asks about each
  // image by name, but `comparable` has masked the names. So each side gives one result for all of its images.
  const deployedSupportsTwoNodes = isKnownToSupportTwoNodes(deployed, record.value, sources);
  return withReleaseRefusals(comparison, {
    before: (_image) => deployedSupportsTwoNodes,
    after: (_image) => sources.supportsTwoNodes === true,
  });
}

/** Masks the differences that do not matter: content hashes, and characters that CloudFormation does not return. */
export function comparable(stack: AssembledStack): AssembledStack {
  return asSnapshot(asReturnedByAws(stack));
}

/** Reads the deployed stacks of the Image Builder pipelines that this deploy needs for its AMIs. */
async function readDeployedPipelines({ pipelineStacks }: Sources): Promise<readonly AssembledStack[]> {
  const pipelines: AssembledStack[] = [];
  for (const { name, region } of pipelineStacks) {
    const found = await readStacks(region, (candidate) => candidate === name);
    pipelines.push(...found.filter(({ status }) => !isUnusable(status)));
  }
  return pipelines;
}

/** Returns the resources in the lines that were added to `regions/accepted-changes.txt` since the last deploy. */
function newlyAcceptedResources(record: DeployRecord, sources: Sources): readonly string[] {
  const textAtLastDeploy = record.acceptedChanges;
  // Without the earlier text, no line is known to be new.
  if (textAtLastDeploy === undefined) return [];
  return parseAccepted(textAtLastDeploy, sources.acceptedChanges).resources;
}

/**
 * Whether the deployed stacks support two Sync storage nodes. An image counts as supporting them only if it belongs to
 * a release, in the deploy record or in the sources, that is marked so.
 */
function isKnownToSupportTwoNodes(
  deployed: readonly AssembledStack[],
  { current, previous, rollout }: DeployRecord,
  sources: Sources,
): boolean {
  const knownReleases = [current, previous, rollout?.from, sources].filter((release) => release !== undefined);
  const twoNodeReleases = knownReleases.filter((release) => release.supportsTwoNodes);
  const twoNodeImages = twoNodeReleases.flatMap((release) => serviceImagesOf(release.stacks));
  return supportsTwoNodes(deployed, (image) => twoNodeImages.includes(image));
}
