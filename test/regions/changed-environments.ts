/** The fixture environments with values changed, so that a test can check which errors one change causes. */

import { environmentFaults } from '../../regions/environments.ts';
import { FIXTURES } from '../fixtures/environments.ts';

/** New values by path, for example `{ 'prod.regions[0].cidr': '10.21.0.0/16' }`. Undefined deletes a value. */
export type Changes = Readonly<Record<string, unknown>>;

interface Changed {
  readonly environments: readonly unknown[];
  readonly recorded: unknown;
  readonly releases: unknown;
}

/** Returns a modified copy of the fixture environments, recorded images and releases. */
export function changedEnvironments(changes: Changes): Changed {
  const copy: Record<string, unknown> = structuredClone(FIXTURES);
  for (const [path, value] of Object.entries(changes)) change(copy, path, value);
  const { 'recorded-images': recorded, releases, ...environments } = copy;
  return { environments: Object.values(environments), recorded, releases };
}

/** Returns the validation errors that the changes cause. */
export function errorsAfter(changes: Changes): readonly string[] {
  const { environments, recorded, releases } = changedEnvironments(changes);
  return environmentFaults(environments, recorded, releases);
}

/** The paths of all values that are neither lists nor objects. */
export function leafPaths(): readonly string[] {
  const { releases: _, ...edited } = FIXTURES;
  return Object.entries(edited).flatMap(([name, value]) => leavesBelow(name, value));
}

function leavesBelow(path: string, value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => leavesBelow(`${path}[${index}]`, item));
  if (typeof value !== 'object' || value === null) return [path];
  return Object.entries(value).flatMap(([key, inner]) => leavesBelow(`${path}.${key}`, inner));
}

function change(root: object, path: string, value: unknown): void {
  const keys = path.replaceAll(/\[(\d+)\]/g, '.$1').split('.');
  const last = keys.pop() ?? '';
  const parent = keys.reduce<object>((inner, key) => {
    const next: unknown = Reflect.get(inner, key);
    // A misspelled path would change nothing and make the test meaningless.
    if (typeof next !== 'object' || next === null) throw new Error(`no ${key} in ${path}`);
    return next;
  }, root);
  if (value === undefined && !Array.isArray(parent)) Reflect.deleteProperty(parent, last);
  else if (value === undefined && Array.isArray(parent)) parent.splice(Number(last), 1);
  else Reflect.set(parent, last, value);
}
