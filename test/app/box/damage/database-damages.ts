/** Damage that leaves a database readable, so that only a write can reveal it. */

import { execFileSync } from 'node:child_process';
import { renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Server } from './server.ts';

interface DatabaseDamage {
  readonly name: string;
  /** @param database the file's name */
  damage(server: Server, database: string): Promise<void> | void;
  /** Whether the server recovers without a restart, after `server.endInterference`. */
  readonly isTemporary: boolean;
}

/** Makes the write-ahead log the largest file, so that a file size limit affects no other. */
const FILL_LOG = 'CREATE TABLE filler AS SELECT randomblob(2000000); DROP TABLE filler';

/**
 * Gives each path a new inode, as rsync does. All copies are made first, because a server that notices a replaced
 * database moves its log and index aside.
 */
export function replaceByCopy(...paths: readonly string[]): void {
  for (const path of paths) execFileSync('cp', ['-a', path, `${path}.copy`]);
  for (const path of paths) renameSync(`${path}.copy`, path);
}

function remove(...paths: readonly string[]): void {
  for (const path of paths) rmSync(path);
}

const onFiles =
  (suffixes: readonly string[], damage: (...paths: string[]) => void) => (server: Server, database: string) =>
    damage(...suffixes.map((suffix) => join(server.folder, database + suffix)));

export const DATABASE_DAMAGES: readonly DatabaseDamage[] = [
  { name: 'replaced by a copy', damage: onFiles(['', '-shm', '-wal'], replaceByCopy), isTemporary: false },
  { name: 'without its log and index', damage: onFiles(['-shm', '-wal'], remove), isTemporary: false },
  { name: 'locked', damage: (server, database) => server.holdOpen(database, 'BEGIN IMMEDIATE'), isTemporary: true },
  {
    name: 'unable to grow',
    damage: async (server, database) => {
      await server.holdOpen(database, FILL_LOG);
      await server.limitFileSize(statSync(join(server.folder, `${database}-wal`)).size);
    },
    isTemporary: true,
  },
];
