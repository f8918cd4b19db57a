/**
 * A restored node trusts no other until it has told itself to stay aside. Cassandra begins to gossip a moment before that, and whoever hears of it
 * in that moment takes it for alive from then on, and asks it for rows that it has forgotten.
 */

import { constants } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere, writeConfiguration } from './files.ts';
import type { JoinMode } from './joining.ts';
import { certificatesOf } from './node-secret.ts';
import type { RenderedFile } from './render.ts';
import { PEM_FILES } from './settings.ts';

/** Has the authorities of ring nodes for as long as the node is secluded. */
const WITHHELD_FILE = `${PEM_FILES.internodeAuthorities}.withheld`;

/** The files with which a node starts. A restored one trusts its own certificate alone: Cassandra does not start with an empty list. */
export function secludedIfRestored(
  files: readonly RenderedFile[],
  joins: JoinMode | undefined,
): readonly RenderedFile[] {
  if (joins !== 'restore-node') return files;
  const [own] = certificatesOf(files.find(({ name }) => name === PEM_FILES.internode)?.text ?? '');
  return files.flatMap((file) =>
    file.name === PEM_FILES.internodeAuthorities
      ? [
          { ...file, name: WITHHELD_FILE },
          { ...file, text: String(own) },
        ]
      : [file],
  );
}

export async function isSecluded(folder: string): Promise<boolean> {
  return (await readIfThere(join(folder, WITHHELD_FILE))) !== undefined;
}

/** Has the node trust the others again; does nothing when it does. @param reload has a running Cassandra read its certificates. */
export async function endSeclusion(folder: string, reload: () => Promise<void>): Promise<void> {
  if (!(await isSecluded(folder))) return;
  // Root runs this in a folder of Cassandra's, which is not to get the text of another file by a link.
  const text = await readFile(join(folder, WITHHELD_FILE), {
    encoding: 'utf8',
    flag: constants.O_RDONLY | constants.O_NOFOLLOW,
  });
  await writeConfiguration(folder, [{ name: PEM_FILES.internodeAuthorities, text }]);
  await reload();
  await rm(join(folder, WITHHELD_FILE), { force: true });
}
