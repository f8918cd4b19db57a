/** The schema of the RSA and DSA public keys that clients submit for certification, in BrowserID format. */

import * as z from 'zod';

/** A 4096-bit number in decimal has 1,234 digits. */
const NUMBER_CHARACTERS_MAX = 1300;
const number = z
  .string()
  .min(1)
  .max(NUMBER_CHARACTERS_MAX)
  .regex(/^[\w-]+$/);

/** The required fields for each algorithm, in the order in which missing ones are reported. */
const REQUIRED_FIELDS = { RS: ['n', 'e'], DS: ['y', 'p', 'q', 'g'] } as const;

/** A client's key as sent. Numbers are decimal, hex or base64url strings whose values are not validated. */
export const clientPublicKey = z.strictObject({
  algorithm: z.enum(['RS', 'DS']),
  n: number.optional(),
  e: number.optional(),
  y: number.optional(),
  p: number.optional(),
  q: number.optional(),
  g: number.optional(),
  version: z.string().max(32).optional(),
});
type ClientPublicKey = z.infer<typeof clientPublicKey>;

/** Returns the first required field that the key lacks. */
export function missingKeyField(key: ClientPublicKey): string | undefined {
  return REQUIRED_FIELDS[key.algorithm].find((name) => key[name] === undefined);
}
