/**
 * Compares the sources (the stacks and settings that this deploy would apply) with what is deployed. Finds the
 * resources that would be deleted or replaced, and the changes that must be refused.
 */

import { parseAccepted } from '../guard/accepted.ts';
import { type Comparison, compareStacks, withReleaseRefusals } from '../guard/compare.ts';
import { asSnapshot } from '../guard/snapshot.ts';
import { supportsTwoNodes } from '../guard/sync-node.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import type { AccountState } from './account-state.ts';
import { asReturnedByAws, isUnusable, readStacks } from './deployed-stacks.ts';
import { type DeployRecord, serviceImagesOf } from './record.ts';
import type { Sources } from './sources.ts';

/**
 * Runs the comparison of `npm run guard`, against the deployed templates instead of those of a base commit.
 * `record` is the deploy record, in which earlier deploys saved what they applied.
 */
export async function compareWithDeployed({ deployed, record }: AccountState, sources: Sources): Promise<Comparison> {
  const deployedPipelines = await readDeployedPipelines(sources);
  // `neverDeployed` exempts environments from the comparison. It is empty, because the account shows what is deployed.
  const accepted = { resources: newlyAcceptedResources(record.value, sources), neverDeployed: [] };
  const before = [...deployed, ...deployedPipelines].map(comparable);
  const after = [...sources.stacks, ...sources.pipelineStacks].map(comparable);
  // Operator settings, such as log retention, are applied by `picl-idp logs init`, so templates may not show them.
  const operatorSettings = {
    before: record.value.logSetup?.settings, // Undefined means unknown.
    after: sources.logSetup?.settings ?? {}, // An environment without OpenSearch has none.
  };
  const comparison = compareStacks({ before, after, operatorSettings }, accepted);

  return withTwoNodeRefusals(comparison, {
    isSupportedBefore: deployedImagesSupportTwoNodes(deployed, record.value, sources),
    isSupportedAfter: sources.supportsTwoNodes === true,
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

/**
 * Returns the resources whose deletion, replacement or refused change the operator has allowed for this deploy, by
 * adding lines to `regions/accepted-changes.txt` since the last one.
 */
function newlyAcceptedResources(record: DeployRecord, sources: Sources): readonly string[] {
  const textAtLastDeploy = record.acceptedChanges;
  // Without the earlier text, no line is known to be new.
  if (textAtLastDeploy === undefined) return [];
  const addedSinceLastDeploy = parseAccepted(textAtLastDeploy, sources.acceptedChanges);
  return addedSinceLastDeploy.resources;
}

/** Adds a refusal if the deploy would run two storage nodes beside a release that supports only one. */
function withTwoNodeRefusals(
  comparison: Comparison,
  { isSupportedBefore, isSupportedAfter }: { isSupportedBefore: boolean; isSupportedAfter: boolean },
): Comparison {
  // These callbacks are called with each AMI id. `comparable` has masked the ids, so one result covers a whole side.
  return withReleaseRefusals(comparison, { before: () => isSupportedBefore, after: () => isSupportedAfter });
}

/** Whether the deployed AMIs support two storage nodes. An AMI counts only if its release is known to do so. */
function deployedImagesSupportTwoNodes(
  deployed: readonly AssembledStack[],
  record: DeployRecord,
  sources: Sources,
): boolean {
  const releaseBeforeUnfinishedDeploy = record.rollout?.from;
  const releases = [record.current, record.previous, releaseBeforeUnfinishedDeploy, sources];
  const knownReleases = releases.filter((release) => release !== undefined);
  const twoNodeReleases = knownReleases.filter((release) => release.supportsTwoNodes);
  const twoNodeImages = twoNodeReleases.flatMap((release) => serviceImagesOf(release.stacks));
  return supportsTwoNodes(deployed, (image) => twoNodeImages.includes(image));
}
