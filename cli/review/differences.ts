/**
 * Diffs two versions of a CloudFormation template value for `picl-idp review`, and returns each difference with its
 * path.
 */

import { isDeepStrictEqual } from 'node:util';
import { asObject, type Properties, type TemplateValue } from '../topology/assembly.ts';

export interface Difference {
  /** For example `EBSOptions.VolumeSize`, or `Tags.CostCenter`. */
  readonly path: string;
  /** For example `200 -> 400`, or `changes` for values that are too long to show. */
  readonly values: string;
}

/** The maximum length of a value that is shown. Longer values are easier to read in `cdk diff`. */
const VALUE_LENGTH_MAX = 60;

/** Captures an ARN's account and resource. */
const ARN = /^arn:aws:[a-z0-9-]+:[a-z0-9-]+:(\w[\w-]*):(\S+)$/;

/** Returns at least one difference unless the values are equal. */
export function differences(
  before: TemplateValue | undefined,
  after: TemplateValue | undefined,
  path = '',
): readonly Difference[] {
  if (isDeepStrictEqual(before, after)) return [];
  const listed = arnChanges(before, after);
  if (listed !== undefined) return [{ path, values: listed }];
  const nested = nestedDifferences(before, after, path);
  if (nested.length > 0) return nested;
  const [from, to] = [before, after].map(formatShortValue);
  if (from !== undefined && to !== undefined && from !== to) return [{ path, values: `${from} -> ${to}` }];
  return [{ path, values: before === undefined ? 'is new' : after === undefined ? 'is removed' : 'changes' }];
}

/**
 * Names what a list gains and loses, if those items are ARNs, such as an alarm's topics or a recipe's components. The
 * region is left out, so that all regions share a line.
 */
function arnChanges(before: TemplateValue | undefined, after: TemplateValue | undefined): string | undefined {
  if (!Array.isArray(before) || !Array.isArray(after)) return undefined;
  const arnsOnlyIn = (items: readonly TemplateValue[], others: readonly TemplateValue[]) =>
    items
      .filter((item) => !others.some((other) => isDeepStrictEqual(item, other)))
      .map((item) => asObject(item)['ComponentArn'] ?? item)
      .map((arn) => (typeof arn === 'string' ? ARN.exec(arn)?.slice(1).join(':') : undefined));
  const changes = Object.entries({ gains: arnsOnlyIn(after, before), loses: arnsOnlyIn(before, after) });
  const allArns = changes.flatMap(([, arns]) => arns);
  // An ARN on both sides means that only its parameters differ.
  if (allArns.includes(undefined) || new Set(allArns).size < allArns.length) return undefined;
  const texts = changes.filter(([, arns]) => arns.length > 0).map(([verb, arns]) => `${verb} ${arns.join(', ')}`);
  return texts.join(' and ') || undefined;
}

function nestedDifferences(
  before: TemplateValue | undefined,
  after: TemplateValue | undefined,
  path: string,
): readonly Difference[] {
  const [oldFields, newFields] = [before, after].map((value) => fieldsOf(value, path));
  if (oldFields !== undefined && newFields !== undefined) {
    return Object.keys({ ...oldFields, ...newFields }).flatMap((name) =>
      differences(oldFields[name], newFields[name], path === '' ? name : `${path}.${name}`),
    );
  }
  if (!Array.isArray(before) || !Array.isArray(after) || before.length !== after.length) return [];
  if (![...before, ...after].every(isPlainObject)) return [];
  return before.flatMap((item, index) => differences(item, after[index], `${path}[${index}]`));
}

/**
 * Returns the fields to compare, or undefined if the value has no fields. A tag list is converted to an object by tag
 * key, so that a difference names the tag.
 */
function fieldsOf(value: TemplateValue | undefined, path: string): Properties | undefined {
  if (isPlainObject(value)) return value;
  if (!path.endsWith('Tags')) return undefined;
  if (value === undefined) return {};
  const tags = Array.isArray(value) ? value.map(asObject) : undefined;
  if (tags === undefined || !tags.every(({ Key: key }) => typeof key === 'string')) return undefined;
  return Object.fromEntries(tags.map(({ Key: key, Value: text = '' }) => [key, text]));
}

/** Whether the value is an object other than a `Ref` or an intrinsic function. Those are compared as single values. */
function isPlainObject(value: TemplateValue | undefined): value is Properties {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return !Object.keys(value).some((name) => name === 'Ref' || name.startsWith('Fn::'));
}

/**
 * Formats a scalar or a list of scalars. Returns undefined for other values, and for text that does not fit on a short
 * line.
 */
function formatShortValue(value: TemplateValue | undefined): string | undefined {
  if (value === undefined) return 'none';
  const isPlain = Array.isArray(value) ? value.every((item) => typeof item !== 'object') : typeof value !== 'object';
  const text = String(value);
  return isPlain && text.length <= VALUE_LENGTH_MAX && !text.includes('\n') ? text || '""' : undefined;
}
