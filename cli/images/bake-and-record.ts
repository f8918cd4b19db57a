/** Bakes and records the AMIs that one environment needs, for `picl-idp deploy` and `bake --environment`. */

import { EC2Client } from '@aws-sdk/client-ec2';
import { ImagebuilderClient } from '@aws-sdk/client-imagebuilder';
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import { accountsSharingImages, type BakeLocation, IMAGE_KINDS, type ImageKind } from '../../regions/derived.ts';
import { loadEnvironmentsWithoutImages } from '../project/environments.ts';
import { type BakeDeps, bakeImages, findBakedAmis } from './bake.ts';
import { currentContentHashes } from './current-images.ts';
import { type AmisByRegion, recordImages } from './record.ts';

/**
 * Reuses existing AMIs and running builds. The release stacks must have been deployed from the current sources.
 * @param root the project root, which must be the working directory.
 * @param locations the result of `neededBakes`.
 * @throws Error that lists each failed bake. Nothing is recorded in that case.
 */
export async function bakeAndRecord(
  root: string,
  locations: readonly BakeLocation[],
  log: BakeDeps['log'],
): Promise<void> {
  if (locations.length === 0) return;
  await requireBakingAccount(locations);
  const environments = loadEnvironmentsWithoutImages();
  const contentHashes = currentContentHashes(root, accountsSharingImages(environments));
  const deps = bakeDeps(log);
  const errors = await bakeImages(deps, { locations, contentHashes });
  if (errors.length > 0) throw new Error(errors.join('\n'));
  const amisByKind: Record<ImageKind, AmisByRegion> = { service: {}, ring: {} };
  for (const kind of IMAGE_KINDS) {
    const { amis, missing } = await findBakedAmis(deps, locations, { kind, contentHash: contentHashes[kind] });
    if (missing.length > 0)
      throw new Error(`EC2 does not list the baked ${kind} image in ${missing.join(', ')} yet: run this command again`);
    amisByKind[kind] = amis;
  }
  recordImages(root, environments, amisByKind, { isPartial: true, bakedHashes: contentHashes });
  for (const kind of new Set(locations.flatMap(({ kinds }) => kinds))) log(`${kind}: recorded`);
}

export function bakeDeps(log: BakeDeps['log']): BakeDeps {
  return {
    ec2Of: (region) => new EC2Client({ region }),
    imageBuilderOf: (region) => new ImagebuilderClient({ region }),
    log,
  };
}

/**
 * Checks that the credentials are for the baking account. An AMI belongs to the account that bakes it, so the
 * environments could not launch an AMI from a different account.
 */
export async function requireBakingAccount(locations: readonly BakeLocation[]): Promise<void> {
  const account = locations[0]?.account;
  const sts = new STSClient({ region: locations[0]?.region ?? 'us-east-1' });
  const { Account: actualAccount } = await sts.send(new GetCallerIdentityCommand({}), timeoutOptions());
  if (actualAccount !== account)
    throw new Error(`credentials must be for the baking account ${account}, got ${actualAccount}`);
}
