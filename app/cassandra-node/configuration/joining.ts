/** How a node without rows, or with those of a backup, joins its ring: said once by an operator's command, kept on its volume, and forgotten when it is a member. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere, writeConfiguration } from './files.ts';

/**
 * - `new`: the ring is new, and there are no rows to take.
 * - `replace`: the node was a member, and lost its rows: it streams them from others, under its old address and with its old tokens.
 * - `bootstrap`: the node was never a member of this ring, which has rows: it chooses its tokens and streams what is theirs.
 * - `rebuild`: no row has a replica in its data centre yet: it joins at once, and is filled when its region gets replicas.
 * - `restore-node`: it has the rows of a backup, in a ring that went on: it stays aside until it is repaired, and told to join.
 * - `restore-ring`: all nodes have the rows of a backup: it joins at once, without the rights of services, and says so until the restore has ended.
 */
export const JOIN_MODES = ['new', 'replace', 'bootstrap', 'rebuild', 'restore-node', 'restore-ring'] as const;
export type JoinMode = (typeof JOIN_MODES)[number];
export type RestoreMode = Extract<JoinMode, `restore-${string}`>;

const JOIN_FILE = 'join-mode';

export function isRestore(mode: JoinMode | undefined): mode is RestoreMode {
  return mode === 'restore-node' || mode === 'restore-ring';
}

/** Whether the node takes its rows from others before it answers for them. */
export function streamsFirst(mode: JoinMode | undefined): boolean {
  return mode === 'replace' || mode === 'bootstrap';
}

/** @returns undefined when nothing was said, or what this release does not know: the node is refused then, as if nothing was said. */
export async function readJoinMode(dataFolder: string): Promise<JoinMode | undefined> {
  const text = (await readIfThere(join(dataFolder, JOIN_FILE)))?.trim();
  return JOIN_MODES.find((mode) => mode === text);
}

export async function writeJoinMode(dataFolder: string, mode: JoinMode): Promise<void> {
  await writeConfiguration(dataFolder, [{ name: JOIN_FILE, text: `${mode}\n` }]);
}

/** For a node that is a member: from its next start on it is a seed again, if it is planned as one. The restore of a ring is ended by its command. */
export async function noteMember(dataFolder: string): Promise<void> {
  if ((await readJoinMode(dataFolder)) !== 'restore-ring') await forgetJoinMode(dataFolder);
}

export async function forgetJoinMode(dataFolder: string): Promise<void> {
  await rm(join(dataFolder, JOIN_FILE), { force: true });
}
