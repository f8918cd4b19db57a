/** Helpers for SQLite stores in temporary directories. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Logger, pino } from 'pino';
import { openReader, openStore } from '../../../../app/storage/open.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';

export interface TemporaryFile {
  readonly folder: string;
  readonly file: string;
  remove(): Promise<void>;
}

/** Creates a temporary directory, and returns the path for a database in it. */
export async function temporaryFile(parent = tmpdir()): Promise<TemporaryFile> {
  const folder = await mkdtemp(join(parent, 'picl-idp-sql-'));
  return { folder, file: join(folder, 'accounts.sqlite'), remove: () => rm(folder, { recursive: true, force: true }) };
}

const SILENT = pino({ level: 'silent' });

/** Creates a logger that collects the messages of logged errors. */
export function reasonsLog(): { log: Logger; reasons: string[] } {
  const reasons: string[] = [];
  return { log: pino({}, { write: (line: string) => void reasons.push(JSON.parse(line).err.message) }), reasons };
}

export function openEmbedded(file: string, { migrate = true, log = SILENT, now = Date.now } = {}) {
  const settings = { STORE: 'sqlite', SQLITE_FILE: file } as const;
  const context = { region: 'local', accountsHost: 'accounts.example', sessionIdleMs: 1000 };
  return openStore({ settings, ...context, migrate, now, log });
}

/** Opens a store in a temporary directory, which is removed on close. */
export async function openTemporary() {
  const { file, remove } = await temporaryFile(memoryTmpdir());
  const store = openEmbedded(file);
  const close = async () => {
    await store.close();
    await remove();
  };
  return { store, close };
}

export function openEmbeddedReader(file: string, { now = Date.now } = {}) {
  return openReader({ settings: { STORE: 'sqlite', SQLITE_FILE: file }, now, log: SILENT });
}
