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
  const versionsByFolder = new Map<string, string>();
  const add = (folder: string) => {
    const { name, version, dependencies = {} } = readManifest(folder);
    versionsByFolder.set(folder, `${name}@${version}`);
    for (const dependency of Object.keys(dependencies)) {
      const dependencyFolder = findPackage(folder, dependency);
      if (dependencyFolder !== undefined && !versionsByFolder.has(dependencyFolder)) add(dependencyFolder);
    }
  };
  add(root);
  return [...versionsByFolder.values()].sort();
}

/** Resolves a package as Node does, by searching `node_modules` in each ancestor directory. */
function findPackage(from: string, name: string): string | undefined {
  const candidate = join(from, 'node_modules', name);
  if (existsSync(join(candidate, 'package.json'))) return candidate;
  const parent = dirname(from);
  return parent === from ? undefined : findPackage(parent, name);
}

function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}
