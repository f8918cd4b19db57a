/** Matches events against the subset of EventBridge's pattern language that the templates use. */

import { asArray, asObject, type TemplateValue } from '../../cli/topology/assembly.ts';

/** @throws RangeError for an operator that is not implemented here. */
export function matchesPattern(pattern: TemplateValue | undefined, event: TemplateValue | undefined): boolean {
  if (Array.isArray(event)) return event.some((item) => matchesPattern(pattern, item));
  return Object.entries(asObject(pattern)).every(([field, expected]) => {
    if (field === '$or') return asArray(expected).some((alternative) => matchesPattern(alternative, event));
    const value = asObject(event)[field];
    if (!Array.isArray(expected)) return matchesPattern(expected, value);
    const values = Array.isArray(value) ? value : [value];
    return expected.some((matcher) => values.some((item) => matchesValue(matcher, item)));
  });
}

function matchesValue(matcher: TemplateValue, value: TemplateValue | undefined): boolean {
  if (typeof matcher === 'string') return matcher === value;
  const { exists, prefix, 'anything-but': excluded } = asObject(matcher);
  if (exists !== undefined) return exists === (value !== undefined);
  if (typeof prefix === 'string') return typeof value === 'string' && value.startsWith(prefix);
  if (Array.isArray(excluded)) return value !== undefined && !excluded.includes(value);
  throw new RangeError(`unknown matcher ${JSON.stringify(matcher)}`);
}
