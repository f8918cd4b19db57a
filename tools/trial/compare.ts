/**
 * Compares the properties that a template declares with those that a trial deployment (`npm run trial`) reads back from
 * the AWS API mock.
 */

import type { Properties } from '../../cli/assembly.ts';
import type { Difference } from './resource-registry.ts';

/**
 * Returns the declared properties that differ. Undeclared properties, such as defaults and IDs, are ignored.
 * @param writeOnly property names, at any depth, that are compared only if the API returns them.
 */
export function differencesOf(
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
    const found = getField(actual, name);
    if (writeOnly.includes(name) && (found === undefined || found === null)) return [];
    return compare(path === '' ? name : `${path}.${name}`, value, found, writeOnly);
  });
}

function compare(
  path: string,
  declared: unknown,
  actual: unknown,
  writeOnly: readonly string[],
): readonly Difference[] {
  const [wanted, found] = [parseIfJson(declared), parseIfJson(actual)];
  if (Array.isArray(wanted)) {
    // Ignore list order. APIs may also return a single item without its list, as in IAM policies.
    const others = Array.isArray(found) ? found : found === undefined || found === null ? [] : [found];
    const missing = wanted.filter((one) => !others.some((other) => compare(path, one, other, writeOnly).length === 0));
    return missing.length === 0 ? [] : [{ path, declared: missing, actual }];
  }
  if (typeof wanted === 'object' && wanted !== null) {
    return compareFields(path, wanted, typeof found === 'object' && found !== null ? found : {}, writeOnly);
  }
  return String(wanted) === String(found) ? [] : [{ path, declared, actual }];
}

/** Falls back to a case-insensitive lookup, because some APIs use camelCase where templates use PascalCase. */
function getField(object: object, name: string): unknown {
  const key =
    Object.keys(object).find((one) => one === name) ?? Object.keys(object).find((one) => equalsIgnoreCase(one, name));
  return key === undefined ? undefined : (object as Record<string, unknown>)[key];
}

function equalsIgnoreCase(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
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
