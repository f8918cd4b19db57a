/** `picl-idp release patch`: makes the next deploy bake new AMIs, although the sources have not changed. */

import { join } from 'node:path';
import { IMAGE_PATCH_FILE, type ImagePatch, readImagePatch, ubuntuDateSchema } from '../../regions/image-patch.ts';
import { replaceFile } from '../project/recorded-images.ts';

export interface PatchOptions {
  readonly ubuntuDate?: string;
  readonly json: boolean;
}

const NEXT_STEPS = `Wrote ${IMAGE_PATCH_FILE}. The next deploy of each environment ships new images:
  1. Run npx picl-idp snapshots, and commit.
  2. Run npx picl-idp deploy ENV.
Cassandra nodes need further steps: see docs/operations/patching.md.`;

/** @param root the project root. */
export async function requestPatch(root: string, { ubuntuDate, json }: PatchOptions): Promise<void> {
  const issue = ubuntuDateSchema.optional().safeParse(ubuntuDate).error?.issues[0];
  if (issue !== undefined)
    throw new RangeError(
      `option '--ubuntu-date <date>' argument '${ubuntuDate}' is invalid. It must be ${issue.message}.`,
    );
  const patch: ImagePatch = {
    requestedAt: new Date().toISOString(),
    ubuntuDate: ubuntuDate ?? readImagePatch(root)?.ubuntuDate,
  };
  replaceFile(join(root, IMAGE_PATCH_FILE), `${JSON.stringify(patch, null, 2)}\n`);
  process.stdout.write(`${json ? JSON.stringify({ file: IMAGE_PATCH_FILE, ...patch }) : NEXT_STEPS}\n`);
}
