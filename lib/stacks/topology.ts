/** Creates the stacks of all environments, and the release stacks, whose pipelines build (bake) AMIs. */

import type { Construct } from 'constructs';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environments } from '../../regions/environments.ts';
import { requireBakingRegions } from '../../regions/image-components.ts';
import { imagesOf, type Release } from '../model/image/machine-image.ts';
import { BoxStack } from './box-stack.ts';
import { omitOtherEnvironments, selectedEnvironment } from './environment-selection.ts';
import { createReleases } from './releases.ts';
import { createTwoRegions, type TwoRegionsOptions } from './two-regions.ts';

/**
 * @param release the output of `npm run release`, for environments that build their AMIs during the deploy.
 * @throws EnvironmentsWrong if the context value `picl-idp:environment` names no environment.
 */
export function createTopology(
  scope: Construct,
  { environments, recordedImages, releases }: Environments,
  release: Release,
): void {
  const selected = selectedEnvironment(scope, environments);
  const images = { built: imagesOf(release), recorded: recordedImages, releases };
  requireBakingRegions(release.imageComponents ?? [], environments);
  for (const environment of environments) createEnvironment(scope, { environment, images });
  createReleases(scope, release, environments);
  if (selected !== undefined) omitOtherEnvironments(scope, selected);
}

function createEnvironment(scope: Construct, options: TwoRegionsOptions): void {
  const { environment } = options;
  if (environment.kind === 'cluster') {
    createTwoRegions(scope, options);
    return;
  }
  const { oneMachine: size } = environment.shape;
  new BoxStack(scope, { ...options, region: primaryRegion(environment), size });
}
