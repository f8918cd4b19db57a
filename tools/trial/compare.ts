/**
 * Compares the properties that a template declares with those that a trial deployment (`npm run trial`) reads back from
 * the AWS API mock.
 */

import type { Properties } from '../../cli/topology/assembly.ts';
import type { Difference } from './resource-registry.ts';

/**
 * Returns the declared properties that differ. Undeclared properties, such as defaults and IDs, are ignored.
 * @param writeOnly property names, at any depth, that are compared only if the API returns them.
 */
export function findDifferences(
  declared: Properties,
  actual: Properties | undefined,
  writeOnly: readonly string[] = [],
): readonly Difference[] {
  if (actual === undefined) return [{ path: '', declared, actual }];
  return compareFields('', declared, actual, writeOnly);
}

function compareFields(
  path: string,
  declared: object,
  actual: object,
  writeOnly: readonly string[],
): readonly Difference[] {
  return Object.entries(declared).flatMap(([name, value]) => {
    const actualValue = getField(actual, name);
    if (writeOnly.includes(name) && (actualValue === undefined || actualValue === null)) return [];
    return compare(path === '' ? name : `${path}.${name}`, value, actualValue, writeOnly);
  });
}

function compare(
  path: string,
  declared: unknown,
  actual: unknown,
  writeOnly: readonly string[],
): readonly Difference[] {
  const expectedValue = parseIfJson(declared);
  const actualValue = parseIfJson(actual);
  if (Array.isArray(expectedValue)) {
    // Ignore list order. APIs may also return a single item without its list, as in IAM policies.
    const actualItems = Array.isArray(actualValue)
      ? actualValue
      : actualValue === undefined || actualValue === null
        ? []
        : [actualValue];
    const missing = expectedValue.filter(
      (expectedItem) =>
        !actualItems.some((actualItem) => compare(path, expectedItem, actualItem, writeOnly).length === 0),
    );
    return missing.length === 0 ? [] : [{ path, declared: missing, actual }];
  }
  if (typeof expectedValue === 'object' && expectedValue !== null) {
    return compareFields(
      path,
      expectedValue,
      typeof actualValue === 'object' && actualValue !== null ? actualValue : {},
      writeOnly,
    );
  }
  return String(expectedValue) === String(actualValue) ? [] : [{ path, declared, actual }];
}

/** Falls back to a case-insensitive lookup, because some APIs use camelCase where templates use PascalCase. */
function getField(object: object, name: string): unknown {
  const key =
    Object.keys(object).find((candidate) => candidate === name) ??
    Object.keys(object).find((candidate) => equalsIgnoreCase(candidate, name));
  return key === undefined ? undefined : (object as Record<string, unknown>)[key];
}

function equalsIgnoreCase(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

/** Parses JSON strings, because documents such as policies can be either strings or objects. */
function parseIfJson(value: unknown): unknown {
  if (typeof value !== 'string' || !/^\s*[[{]/.test(value)) return value;
  try {
    return JSON.parse(value);
  } catch {
    return value;
  }
}
