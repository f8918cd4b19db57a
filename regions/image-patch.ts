/** Reads the file that `picl-idp release patch` writes to have unchanged sources baked again. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { EnvironmentsWrong } from './environments.ts';
import { faultLine, schemaFaults } from './faults.ts';
import { stringMatching } from './fields.ts';
import { readJson } from './text-file.ts';

export const IMAGE_PATCH_FILE = 'regions/image-patch.json';

export const ubuntuDateSchema = stringMatching(
  'the build date of an Ubuntu image, for example 20260923 or 20260923.1',
  /^20\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])(\.\d{1,2})?$/,
);

const imagePatchSchema = z.strictObject({
  /** Makes the images' content hashes new. A counter would repeat after a revert, and then select the old AMIs. */
  requestedAt: z.iso.datetime({ error: 'a time in UTC, for example 2027-01-31T12:00:00Z' }),
  /** The parent image. @default - the date in `lib/model/image/pins.ts` */
  ubuntuDate: ubuntuDateSchema.optional(),
});

export type ImagePatch = Readonly<z.infer<typeof imagePatchSchema>>;

/**
 * @param root the project directory.
 * @returns undefined if the project has never requested a patch.
 * @throws Error if the file is not JSON, or EnvironmentsWrong that lists its invalid fields.
 */
export function readImagePatch(root: string): ImagePatch | undefined {
  if (!existsSync(join(root, IMAGE_PATCH_FILE))) return undefined;
  const value = readJson(root, IMAGE_PATCH_FILE);
  const parsed = imagePatchSchema.safeParse(value);
  if (parsed.success) return parsed.data;
  throw new EnvironmentsWrong(schemaFaults('image-patch', value, parsed.error.issues).faults.map(faultLine));
}
