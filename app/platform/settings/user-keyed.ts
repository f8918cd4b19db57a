/** The schema of a JSON object whose field names a user chooses. */

import * as z from 'zod';

/**
 * A replacement for `z.record`, which silently drops a field named `__proto__`. This schema validates every field and
 * returns the object unchanged, so the value schema must not transform.
 * Read the result with `Object.entries` or `Object.hasOwn`. Indexing it with a user's key could return an inherited
 * property, such as `constructor`.
 */
export function userKeyed<Value>(
  keySchema: z.ZodString,
  valueSchema: z.ZodType<Value>,
): z.ZodType<Record<string, Value>> {
  const { $schema: _dialect, ...jsonSchema } = z.toJSONSchema(z.record(keySchema, valueSchema));
  const schema = z.unknown().superRefine((input, context) => {
    if (typeof input !== 'object' || input === null || Array.isArray(input)) {
      context.addIssue({ code: 'custom', message: 'an object', continue: false });
      return;
    }
    const invalid = Object.entries(input).find(
      ([key, fieldValue]) => !(keySchema.safeParse(key).success && valueSchema.safeParse(fieldValue).success),
    );
    if (invalid !== undefined) context.addIssue({ code: 'custom', path: [invalid[0]], continue: false });
  });
  return schema.meta(jsonSchema) as z.ZodType<Record<string, Value>>;
}
