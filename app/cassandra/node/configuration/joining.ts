/**
 * The join mode of a node with an empty or restored volume. An operator command stores it on the volume, and it is
 * cleared once the node has joined.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readFileIfExists, writeConfiguration } from './files.ts';

/**
 * - `new`: the cluster is new, so there is nothing to stream.
 * - `replace`: a member lost its data. It streams from its peers and keeps its address and tokens.
 * - `bootstrap`: a new node in an existing cluster. It allocates tokens and streams their ranges.
 * - `rebuild`: the data center has no replicas yet. The node joins immediately and is filled later.
 * - `restore-node`: one node restored into a live cluster. It joins only after a repair.
 * - `restore-ring`: all nodes were restored. They join immediately, with service permissions removed.
 */
export const JOIN_MODES = ['new', 'replace', 'bootstrap', 'rebuild', 'restore-node', 'restore-ring'] as const;
export type JoinMode = (typeof JOIN_MODES)[number];
export type RestoreMode = Extract<JoinMode, `restore-${string}`>;

const JOIN_FILE = 'join-mode';

export function isRestore(mode: JoinMode | undefined): mode is RestoreMode {
  return mode === 'restore-node' || mode === 'restore-ring';
}

/** Whether the node streams its data from peers before it serves requests. */
export function streamsFirst(mode: JoinMode | undefined): boolean {
  return mode === 'replace' || mode === 'bootstrap';
}

/**
 * @returns undefined if no mode is stored, or this release does not know the mode. A node with an empty volume then
 * does not start.
 */
export async function readJoinMode(dataFolder: string): Promise<JoinMode | undefined> {
  const text = (await readFileIfExists(join(dataFolder, JOIN_FILE)))?.trim();
  return JOIN_MODES.find((mode) => mode === text);
}

export async function writeJoinMode(dataFolder: string, mode: JoinMode): Promise<void> {
  await writeConfiguration(dataFolder, [{ name: JOIN_FILE, text: `${mode}\n` }]);
}

/**
 * Clears the join mode after the node has joined. A seed node is left out of its own seed list while it streams, so
 * clearing the mode also makes it a seed again. The mode `restore-ring` stays until `ring restore` clears it.
 */
export async function markJoined(dataFolder: string): Promise<void> {
  if ((await readJoinMode(dataFolder)) !== 'restore-ring') await clearJoinMode(dataFolder);
}

export async function clearJoinMode(dataFolder: string): Promise<void> {
  await rm(join(dataFolder, JOIN_FILE), { force: true });
}
