/** The field types that the schemas of `regions/` share. */

import * as z from 'zod';

/** A string that matches `pattern`. As in all schemas here, the error text completes the phrase "must be ...". */
export const stringMatching = (allowed: string, pattern: RegExp) =>
  z.string({ error: allowed }).regex(pattern, { error: allowed });

export const integerBetween = (min: number, max: number) => {
  const allowed = `an integer from ${min} to ${max}`;
  return z.int({ error: allowed }).min(min, { error: allowed }).max(max, { error: allowed });
};

export const trueOrFalse = z.boolean({ error: 'true or false' });

export const listOf = <Item extends z.ZodType>(
  item: Item,
  { min, max, allowed }: { readonly min: number; readonly max: number; readonly allowed: string },
) => z.array(item, { error: allowed }).min(min, { error: allowed }).max(max, { error: allowed });

export const amiId = stringMatching('an image id, for example ami-0123456789abcdef0', /^ami-[0-9a-f]{8,17}$/);

export const regionName = stringMatching('a region, for example us-east-1', /^[a-z]{2}(-[a-z]+)+-\d$/);

export const sentence = z
  .string({ error: 'a sentence' })
  .regex(/^\S.{20,300}[.]$/, { error: 'a sentence of 20 to 300 characters' });
