/**
 * The stacks with the pipelines that build (bake) release AMIs, whose IDs are then recorded in `regions/`. These stacks
 * belong to no environment and need no existing AMI, so they can be deployed even if the recorded AMIs are outdated.
 */

import type { Construct } from 'constructs';
import { accountsSharingImages, type BakeLocation, bakeLocations } from '../../regions/derived.ts';
import { loadEnvironmentsWithoutImages } from '../../regions/environments.ts';
import { requireBakingRegions } from '../../regions/image-components.ts';
import type { Environment } from '../../regions/schema.ts';
import { applyBoundary, applyRoleSettings } from '../access-control.ts';
import { BakeAccess } from '../image/bake-access.ts';
import { BakeNetwork } from '../image/bake-network.ts';
import { ImagePipeline } from '../image/image-build.ts';
import { SharedImageKey } from '../image/shared-image-key.ts';
import { IMAGE_IDS } from '../model/image/image-names.ts';
import { type Images, imagesOf, type Release } from '../model/image/machine-image.ts';
import { applyTags } from '../tags.ts';
import { BaseStack } from './base-stack.ts';

/**
 * @param release the release to install in the images.
 * @param environments @default - the environments in `regions/`
 */
export function createReleases(
  scope: Construct,
  release: Release,
  environments: readonly Environment[] = loadEnvironmentsWithoutImages(),
): void {
  requireBakingRegions(release.imageComponents ?? [], environments);
  const images = imagesOf(release, accountsSharingImages(environments));
  for (const location of bakeLocations(environments)) {
    const stack = new ReleaseStack(scope, { location, images, zoneId: bakeZoneId(environments, location) });
    applyTags(stack, bakeTags(environments, location));
    // One role without the boundary would be enough for a deployer to gain any permission in the account.
    if (environments.some(({ account, security }) => account === location.account && security?.permissionsBoundary))
      applyBoundary(stack);
    applyRoleSettings(stack, bakeRoleSettings(environments, location));
  }
}

/** Merges the settings of the account's environments. The first path wins. */
function bakeRoleSettings(environments: readonly Environment[], location: BakeLocation): Environment['security'] {
  const settings = environments.flatMap(({ account, security }) => (account === location.account && security) || []);
  const isExtended = settings.some(({ boundaryAllows }) => boundaryAllows !== undefined);
  const hasPolicies = settings.some(({ managedPolicies }) => managedPolicies !== undefined);
  return {
    rolePath: settings.find(({ rolePath }) => rolePath !== undefined)?.rolePath,
    managedPolicies: hasPolicies ? settings.flatMap(({ managedPolicies = [] }) => managedPolicies) : undefined,
    boundaryAllows: isExtended ? settings.flatMap(({ boundaryAllows = [] }) => boundaryAllows) : undefined,
  };
}

/** Merges the tags of the account's environments that use recorded AMIs. For a duplicate key, the first value wins. */
function bakeTags(environments: readonly Environment[], { account }: BakeLocation): Readonly<Record<string, string>> {
  const accountEnvironments = environments.filter(
    (environment) => environment.images === 'recorded' && environment.account === account,
  );
  const tags = accountEnvironments.flatMap((environment) => Object.entries(environment.tags ?? {}));
  // Compare keys case-insensitively, because IAM rejects keys that differ only in case.
  return Object.fromEntries(
    tags.filter((tag) => tag === tags.find(([key]) => key.toLowerCase() === tag[0].toLowerCase())),
  );
}

/** The first zone of an environment that launches the images. Zone IDs are the same in every account. */
function bakeZoneId(environments: readonly Environment[], { region }: BakeLocation): string | undefined {
  const regions = environments.filter(({ images }) => images === 'recorded').flatMap((one) => one.regions);
  return regions.find(({ name }) => name === region)?.zones[0]?.id;
}

interface ReleaseStackProps {
  readonly location: BakeLocation;
  readonly images: Images;
  readonly zoneId: string | undefined;
}

/** One region's Image Builder pipelines. */
class ReleaseStack extends BaseStack {
  constructor(scope: Construct, { location: { account, region, kinds }, images, zoneId }: ReleaseStackProps) {
    super(scope, `release-${region}`, {
      description: `Builds the release AMIs in ${region}.`,
      env: { account, region },
      terminationProtection: true,
    });
    const { vpcId, subnetId } = new BakeNetwork(this, 'BakeNetwork', { zoneId });
    const { securityGroupId } = new BakeAccess(this, 'BakeAccess', { vpcId });
    const { sharedWith } = images.service;
    const encryptionProps =
      sharedWith === undefined ? {} : { kmsKeyId: new SharedImageKey(this, 'ImageKey', { sharedWith }).keyArn };
    for (const kind of kinds)
      new ImagePipeline(this, IMAGE_IDS[kind], { image: images[kind], subnetId, securityGroupId, ...encryptionProps });
  }
}
