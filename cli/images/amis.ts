/**
 * Looks up and validates AMIs in one region, for the `bake` (build AMIs) and `verify` subcommands of
 * `picl-idp release`.
 */

import { DescribeImagesCommand, type EC2Client, type Image } from '@aws-sdk/client-ec2';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import { imageTags, RELEASE_OWNER } from '../../lib/model/image/image-names.ts';
import type { ImageKind } from '../../regions/derived.ts';

export interface ImageContent {
  readonly kind: ImageKind;
  readonly contentHash: string;
}

/** Returns the account's newest available AMI with the given content hash, if any. */
export async function findBakedAmi(ec2: EC2Client, content: ImageContent): Promise<string | undefined> {
  const tags = Object.entries(imageTags(RELEASE_OWNER, content));
  const { Images: images = [] } = await ec2.send(
    new DescribeImagesCommand({
      Owners: ['self'],
      Filters: [
        { Name: 'state', Values: ['available'] },
        ...tags.map(([key, value]) => ({ Name: `tag:${key}`, Values: [value] })),
      ],
    }),
    timeoutOptions(),
  );
  const [newest] = images.toSorted((left, right) => (right.CreationDate ?? '').localeCompare(left.CreationDate ?? ''));
  return newest?.ImageId;
}

/**
 * Returns the AMI, or undefined if it does not exist. Uses a filter, because a request by id fails for a missing AMI.
 */
export async function describeAmi(ec2: EC2Client, id: string): Promise<Image | undefined> {
  const { Images: images = [] } = await ec2.send(
    new DescribeImagesCommand({ Filters: [{ Name: 'image-id', Values: [id] }] }),
  );
  return images[0];
}

/** Compares an AMI with its recorded owner and content, and returns one message per mismatch. */
export function findAmiErrors(
  image: Image | undefined,
  { kind, contentHash, owner }: ImageContent & { readonly owner: string },
): string[] {
  if (image === undefined) return ['there is no such image'];
  const tagOf = (key: string) => image.Tags?.find(({ Key }) => Key === key)?.Value ?? 'none';
  const checks = [
    ['owner', owner, image.OwnerId ?? 'none'],
    ['state', 'available', image.State ?? 'none'],
    ...Object.entries(imageTags(RELEASE_OWNER, { kind, contentHash })).map(([key, value]) => [
      `tag ${key}`,
      value,
      tagOf(key),
    ]),
  ] as const;
  return checks
    .filter(([, expected, actual]) => expected !== actual)
    .map(([field, expected, actual]) => `${field} must be ${expected}, got ${actual}`);
}
