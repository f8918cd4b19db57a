/** `verify`: checks every recorded AMI against EC2 in its region. */

import type { EC2Client } from '@aws-sdk/client-ec2';
import { IMAGE_KINDS } from '../../regions/derived.ts';
import type { RecordedImages } from '../../regions/schema.ts';
import { describeAmi, findAmiErrors } from './amis.ts';

interface VerifiedImage {
  /** The AMI's path in the record, for example `service[0].amis.us-east-1`. */
  readonly path: string;
  readonly ami: string;
  readonly faults: readonly string[];
}

/** Checks the owner, state and tags of each recorded AMI. EC2 errors propagate. */
export async function verifyImages(
  recorded: RecordedImages,
  ec2Of: (region: string) => EC2Client,
): Promise<readonly VerifiedImage[]> {
  const entries = IMAGE_KINDS.flatMap((kind) =>
    recorded[kind].flatMap(({ contentHash, owner, amis }, index) =>
      Object.entries(amis).map(([region, ami]) => ({ kind, contentHash, owner, region, ami, index })),
    ),
  );
  return Promise.all(
    entries.map(async ({ kind, contentHash, owner, region, ami, index }) => ({
      path: `${kind}[${index}].amis.${region}`,
      ami,
      faults: findAmiErrors(await describeAmi(ec2Of(region), ami), { kind, contentHash, owner }),
    })),
  );
}
