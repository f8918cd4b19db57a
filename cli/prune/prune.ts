/** `picl-idp release prune`: deletes the AMIs that nothing needs any more, with their snapshots. */

import { EC2, type Image } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { DAY_MS } from '../../app/platform/durations.ts';
import { IMAGE_TAG, imageTagValue, RELEASE_OWNER } from '../../lib/model/image/image-names.ts';
import { bakingAccount, IMAGE_KINDS, primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { readEnvironmentStacks } from '../deploy/deployed-stacks.ts';
import { recordKey } from '../deploy/record.ts';
import { loadEnvironment, loadEnvironmentsWithoutImages } from '../project/environments.ts';
import { RECORDED_IMAGES_FILE, readRecordedImages } from '../project/recorded-images.ts';
import { confirmByName, promptOnTerminal } from '../project/this-process.ts';
import { findUse, type ImageReference, readDeployRecords, readRegionalReferences } from './image-uses.ts';

export interface PruneOptions {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly json?: boolean;
  /** In days. */
  readonly olderThan: number;
}

interface ListedImage {
  readonly region: string;
  readonly id: string;
  readonly name: string;
  /** Absent for an image that can be deleted. */
  readonly keptBecause?: string | undefined;
}

/** @throws Error before any deletion if a possible reference to an image cannot be read, or the operator does not confirm. */
export async function pruneImages(root: string, name: string, options: PruneOptions): Promise<void> {
  const environment = loadEnvironment(name);
  const account = bakingAccount(environment);
  await requireAccount({ account, region: primaryRegion(environment).name });
  const print = options.json ? console.error : console.log;
  const list = async () => listImages(environment, await readReferences(root, environment), options.olderThan);
  const images = await list();
  for (const { region, id, name: imageName, keptBecause } of images)
    print(`${keptBecause ? 'keep  ' : 'delete'} ${region} ${id} ${imageName}${keptBecause ? `: ${keptBecause}` : ''}`);
  const unused = images.filter(isUnused);
  const deleted: string[] = [];
  if (unused.length > 0 && !options.dryRun) {
    if (!options.yes) await confirmByName(promptOnTerminal, 'prune', name);
    // A deploy may have begun to use an image while the question was open.
    const stillUnused = (await list()).filter((image) => isUnused(image) && unused.some(({ id }) => id === image.id));
    for (const image of stillUnused) {
      await deleteImage(image);
      deleted.push(image.id);
    }
  }
  if (options.json) console.log(JSON.stringify({ environment: name, account, images, deleted }));
  else print(`${deleted.length} of ${images.length} images deleted`);
}

function isUnused({ keptBecause }: ListedImage): boolean {
  return keptBecause === undefined;
}

/** The references that are not tied to one region. */
async function readReferences(root: string, environment: Environment): Promise<readonly ImageReference[]> {
  const account = bakingAccount(environment);
  const regionsOf = ({ regions }: Environment) => regions.map(({ name }) => name);
  const regions = loadEnvironmentsWithoutImages()
    .filter((one) => bakingAccount(one) === account)
    .flatMap(regionsOf);
  const records = await Promise.all([...new Set(regions)].map((region) => readDeployRecords(account, region)));
  const stacks = await readEnvironmentStacks(environment.name, regionsOf(environment));
  // The bucket keeps the record of a destroyed environment, which no deploy uses again.
  const isObsolete = ({ name }: ImageReference) => stacks.length === 0 && name === recordKey(environment.name);
  return [
    { name: RECORDED_IMAGES_FILE, text: JSON.stringify(readRecordedImages(root)) },
    ...records.flat().filter((record) => !isObsolete(record)),
    // An interrupted deploy may have baked an image that no launch template has yet.
    ...stacks.map(({ name, template }) => ({ name, text: JSON.stringify(template) })),
  ];
}

async function listImages(environment: Environment, references: readonly ImageReference[], days: number) {
  const owner = environment.images === 'built' ? environment.name : RELEASE_OWNER;
  // An image without a date counts as recent.
  const isRecent = ({ CreationDate = '' }: Image) => !(Date.parse(CreationDate) <= Date.now() - days * DAY_MS);
  const listed: ListedImage[] = [];
  for (const { name: region } of environment.regions) {
    await withClient(new EC2({ region }), async (ec2) => {
      const allReferences = [...(await readRegionalReferences(ec2, region)), ...references];
      for (const image of await readImages(ec2, owner)) {
        const keptBecause = (await findUse(ec2, image, allReferences)) ?? (isRecent(image) ? 'too recent' : undefined);
        listed.push({ region, id: image.ImageId ?? '', name: image.Name ?? '', keptBecause });
      }
    });
  }
  return listed;
}

/** Without `MaxResults`, EC2 returns all images at once. */
async function readImages(ec2: EC2, owner: string): Promise<readonly Image[]> {
  const Values = IMAGE_KINDS.map((kind) => imageTagValue(owner, kind));
  const request = { Owners: ['self'], Filters: [{ Name: `tag:${IMAGE_TAG}`, Values }] };
  return (await ec2.describeImages(request, timeoutOptions())).Images ?? [];
}

async function deleteImage({ region, id }: ListedImage): Promise<void> {
  const { DeleteSnapshotResults: results = [] } = await withClient(new EC2({ region }), (ec2) =>
    ec2.deregisterImage({ ImageId: id, DeleteAssociatedSnapshots: true }, timeoutOptions()),
  );
  // The call succeeds even if a snapshot stays. `skipped` means that another AMI uses it.
  const failed = results.find(({ ReturnCode }) => ReturnCode !== 'success' && ReturnCode !== 'skipped');
  if (failed === undefined) return;
  throw new Error(
    `${id} is deleted, but not its snapshot (${failed.ReturnCode}). Run: aws ec2 delete-snapshot --region ${region} --snapshot-id ${failed.SnapshotId}`,
  );
}
