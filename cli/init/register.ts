/** Adds an environment's file to the list in `regions/environments.ts`. */

import { existsSync, readFileSync } from 'node:fs';
import { Script } from 'node:vm';
import { LINE_WIDTH } from './source.ts';

export const LIST_FILE = 'regions/environments.ts';

const LIST = /^((?:export )?const ENVIRONMENTS\b[^=]*= )\[([\w\s,]*)\];/m;
const LOCAL_IMPORT = /^import [^;]+ from '(\.\/[^']+)'[^;]*;\r?\n/gm;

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
