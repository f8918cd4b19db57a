/** Unpacks a release's data folder and starts the current box on it. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { findPorts } from '../../app/box/network/ports.ts';
import { startBox, type TestBox } from '../../tools/rigs/box.ts';
import { eventually } from '../../tools/waiting.ts';
import { type FixtureStore, fileOf, unpack, usersOf } from './released.ts';
import type { FixtureUser } from './users.ts';

/** Another test's box may have the same ports, and Cassandra can take minutes to start. */
const PORT_TIMEOUT_MS = 600_000;

export interface DataCopy {
  readonly folder: string;
  /** The box's original port, which is part of its signatures and service user ids. */
  readonly port: number;
  /** The port of the storage node to which its users are assigned. */
  readonly storagePort: number;
  readonly hasRecords: boolean;
  remove(): Promise<void>;
}

/** Unpacks the release's data folder. In SQLite, also refreshes the sessions, so that none has expired. */
export function copyData(release: string, store: FixtureStore = 'sqlite'): Promise<DataCopy> {
  return copyArchive(fileOf(release, 'data.tar.gz', store), usersOf(release, store), store);
}

/** Like `copyData`, for any archive of a data folder and its users. */
export async function copyArchive(
  archive: string,
  users: readonly FixtureUser[],
  store: FixtureStore,
): Promise<DataCopy> {
  const parent = await mkdtemp(join(tmpdir(), 'picl-idp-released-'));
  unpack(archive, parent);
  const folder = join(parent, 'data');
  if (store === 'sqlite') touchSessions(join(folder, 'accounts.sqlite'));
  const { accountsUrl } = JSON.parse(readFileSync(join(folder, 'operators.json'), 'utf8'));
  const { sync_node: node = '', records } = users.find(({ sync_node }) => sync_node) ?? {};
  return {
    folder,
    port: Number(new URL(accountsUrl).port),
    storagePort: Number(new URL(node).port),
    hasRecords: records !== undefined,
    remove: () => rm(parent, { recursive: true }),
  };
}

/** Refresh tokens and sessions without a device expire after four weeks of inactivity. */
function touchSessions(file: string): void {
  const sqlite = new DatabaseSync(file);
  sqlite.prepare('UPDATE sessions SET lastAccessAt = ?').run(Date.now());
  sqlite.close();
}

/**
 * Starts the current box on the release's original ports, once they are free. The box must find the storage port by
 * itself, as it does after an upgrade.
 */
export async function startOn(data: DataCopy, storeOptions: readonly string[] = []): Promise<TestBox> {
  const { folder, port, storagePort, hasRecords } = data;
  await using _lock = await eventually(() => lockStart(storagePort), { timeoutMs: PORT_TIMEOUT_MS });
  // Without records, the storage port may stay busy. It is the default one, which a developer's own box uses.
  const storage = hasRecords ? storagePort : undefined;
  await eventually(() => findPorts({ port, storage }), { timeoutMs: PORT_TIMEOUT_MS });
  return await startBox({
    dataFolder: folder,
    parameters: ['--port', String(port), ...storeOptions],
    readyTimeoutMs: 600_000,
  });
}

/**
 * Keeps two tests from finding the same ports free, before either box has bound them. The lock is an abstract socket.
 * @throws if another test holds the lock
 */
async function lockStart(storagePort: number): Promise<AsyncDisposable> {
  const lock = createServer().listen(`\0picl-idp-released-${storagePort}`);
  await once(lock, 'listening');
  return lock;
}
