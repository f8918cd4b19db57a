/** Lists the folders in which restores have left the files that they replaced. */

import { lstat, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DATABASES, realPathOf } from '../data-folder/layout.ts';
import type { ReplacedFolder } from './api.ts';

const SUFFIX = /^before-restore-(\d{1,15})$/;

/** Newest first. A database that is a link to another volume has its folders there, beside it. */
export async function listReplacedFolders(dataFolder: string): Promise<readonly ReplacedFolder[]> {
  const databases = DATABASES.map((name) => realPathOf(join(dataFolder, name)));
  const places = [
    { parent: dataFolder, prefix: '' },
    ...databases.map((file) => ({ parent: dirname(file), prefix: `${basename(file)}.` })),
  ];
  const folders: ReplacedFolder[] = [];
  for (const { parent, prefix } of places)
    for (const name of await readdir(parent)) {
      const [, time] = (name.startsWith(prefix) && SUFFIX.exec(name.slice(prefix.length))) || [];
      if (time === undefined) continue;
      const path = join(parent, name);
      folders.push({ path, madeAt: Number(time), bytes: await measure(path).catch(() => null) });
    }
  return folders.sort((left, right) => right.madeAt - left.madeAt);
}

async function measure(folder: string): Promise<number> {
  let bytes = 0;
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }))
    if (entry.isFile()) bytes += (await lstat(join(entry.parentPath, entry.name))).size;
  return bytes;
}
