/** Adds an environment's file to the list in `regions/environments.ts`. */

import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { Script } from 'node:vm';
import { environmentFaults } from '../../regions/environments.ts';
import type { Environment } from '../../regions/schema.ts';

export const LIST_FILE = 'regions/environments.ts';

const LIST = /^((?:export )?const ENVIRONMENTS\b[^=]*= )\[([\w\s,]*)\];/m;
const LOCAL_IMPORT = /^import [^;]+ from '(\.\/[^']+)'[^;]*;\r?\n/gm;
const LINE_WIDTH = 120;

/** The samples have made-up hosted zone ids, so they cannot have been deployed. */
export function isSample({ publicZone }: Environment): boolean {
  return /^Z0[A-Z0-9]{7}ABCDEFGHIJK$/.test(publicZone.id);
}

/** The samples that a rule does not allow beside the environment, for example because they have the same name. */
export function conflictingSamples(environment: Environment, listed: readonly Environment[]): readonly Environment[] {
  return listed.filter((other) => isSample(other) && environmentFaults([other, environment]).length > 0);
}

/** Returns the list file's text, or undefined if the project has no plain list of environments. */
export function readList(): string | undefined {
  const text = existsSync(LIST_FILE) ? readFileSync(LIST_FILE, 'utf8') : '';
  return LIST.test(text) ? text : undefined;
}

/** Chooses a file that does not exist, and an export name that can be imported into the list. */
export function chooseNames(name: string, list: string): { readonly file: string; readonly exportName: string } {
  const file = [`regions/${name}.ts`, `regions/${name}-environment.ts`].find((path) => !existsSync(path));
  if (file === undefined) throw new Error(`regions/${name}-environment.ts exists: remove it, or use another --name`);
  try {
    new Script(`async () => { 'use strict'; let ${name}; }`);
    if (!new RegExp(`^[^*\\n]*(?<![\\w/'])${name}[(.]`, 'm').test(list)) return { file, exportName: name };
  } catch {
    // The name is a reserved word, such as `default`.
  }
  return { file, exportName: `${name}Config` };
}

/** Imports and lists the new environment, in place of the named samples. Keeps the imports sorted. */
export function withEnvironment(
  list: string,
  added: ReturnType<typeof chooseNames>,
  removed: readonly string[],
): string {
  const path = added.file.replace('regions/', './');
  const text = list.replace(/^import \{ (\w+) \}.*\r?\n/gm, (line, name) => (removed.includes(name) ? '' : line));
  const imports = [...text.matchAll(LOCAL_IMPORT)];
  const next = imports.find(([, other = '']) => other.localeCompare(path, 'en', { numeric: true }) > 0);
  const last = imports.at(-1);
  const index = next?.index ?? (last ? last.index + last[0].length : text.indexOf('\n\n') + 2);
  const line = `import { ${added.exportName} } from '${path}';\n${last ? '' : '\n'}`;
  return (text.slice(0, index) + line + text.slice(index)).replace(LIST, (_, start: string, items: string) => {
    const names = [...(items.match(/\w+/g) ?? []).filter((name) => !removed.includes(name)), added.exportName];
    const oneLine = `${start}[${names.join(', ')}];`;
    return oneLine.length <= LINE_WIDTH ? oneLine : `${start}[\n  ${names.join(',\n  ')},\n];`;
  });
}

/** Tells the guard that no data is lost with these samples, nor with the stacks that would bake their images. */
export function declareNeverDeployed(samples: readonly Environment[]): void {
  if (samples.length === 0) return;
  const names = samples.flatMap(({ name, images }) => (images === 'recorded' ? [name, 'releases'] : name));
  const path = 'regions/accepted-changes.txt';
  if (existsSync(path) && !readFileSync(path, 'utf8').endsWith('\n')) appendFileSync(path, '\n');
  appendFileSync(path, `never-deployed ${names.join(' ')}\n`);
}
