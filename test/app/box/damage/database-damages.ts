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

/** Gives the path a new inode, as rsync does. */
export function replaceByCopy(path: string): void {
  execFileSync('cp', ['-a', path, `${path}.copy`]);
  renameSync(`${path}.copy`, path);
}

const onFiles = (suffixes: readonly string[], damage: (path: string) => void) => (server: Server, database: string) => {
  for (const suffix of suffixes) damage(join(server.folder, database + suffix));
};

export const DATABASE_DAMAGES: readonly DatabaseDamage[] = [
  { name: 'replaced by a copy', damage: onFiles(['', '-shm', '-wal'], replaceByCopy), isTemporary: false },
  { name: 'without its log and index', damage: onFiles(['-shm', '-wal'], rmSync), isTemporary: false },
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
