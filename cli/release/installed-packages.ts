/** Lists an installed package's dependencies when no lockfile is available. */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

/**
 * Lists a package and its transitive dependencies.
 * @param root the package directory.
 * @returns `name@version` entries, sorted so that the result does not depend on the install layout.
 */
export function listInstalledPackages(root: string): readonly string[] {
  const found = new Map<string, string>();
  const add = (folder: string) => {
    const { name, version, dependencies = {} } = readManifest(folder);
    found.set(folder, `${name}@${version}`);
    for (const dependency of Object.keys(dependencies)) {
      const next = findPackage(folder, dependency);
      if (next !== undefined && !found.has(next)) add(next);
    }
  };
  add(root);
  return [...found.values()].sort();
}

/** Resolves a package as Node does, by searching `node_modules` in each ancestor directory. */
function findPackage(from: string, name: string): string | undefined {
  const found = join(from, 'node_modules', name);
  if (existsSync(join(found, 'package.json'))) return found;
  const parent = dirname(from);
  return parent === from ? undefined : findPackage(parent, name);
}

function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}
