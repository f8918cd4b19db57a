/** Makes the data folder's Sync database readable for a restore, without changing any of its files. */

import { existsSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { MIGRATIONS, openRecords } from '../../../services/syncstorage/sqlite/database.ts';
import { recordsGaps, recordsVersion } from '../../../storage/sqlite/completeness.ts';
import { findLostLog } from '../../../storage/sqlite/damage.ts';
import { RECORDS_FILE, realPathOf, SIDE_FILE_SUFFIXES } from '../../data-folder/layout.ts';
import { checkFreeSpace } from '../archive/disk.ts';
import { hasLog, immutableUri } from '../contents/databases.ts';
import { copyDatabase } from '../contents/inspect-database.ts';
import { CHECK_TASK } from '../contents/records-check.ts';
import { type Progress, runTask, type Task } from '../tasks/run-task.ts';
import { salvagePasswords } from './salvage.ts';

export const MIGRATE_TASK: Task<string, void> = { name: 'migrate', run: (file) => openRecords(file).close() };
export const SALVAGE_TASK: Task<readonly [string, string], boolean> = {
  name: 'salvage',
  run: (files) => salvagePasswords(...files),
};

export type PresentRecords =
  | {
      /** `salvaged`: the database is damaged, and `uri` has only what salvage.ts could read. */
      readonly state: 'intact' | 'salvaged';
      /** For `ATTACH`. It has the current schema, and no committed batch that is not yet applied. */
      readonly uri: string;
    }
  | { readonly state: 'missing' | 'damaged' | 'too-new' | 'other-server'; readonly uri?: undefined };

interface PresentOptions {
  readonly folder: string;
  /** Holds temporary copies while `step` runs. */
  readonly staging: string;
  /** If so, the database is of no use, and is not read. */
  readonly isAnotherServer?: boolean;
  readonly progress: Progress;
}

/** @throws Error if the database cannot be read for a reason other than damage */
export async function withPresentRecords<Value>(
  options: PresentOptions,
  step: (present: PresentRecords) => Value | Promise<Value>,
): Promise<Value> {
  const staged = realPathOf(join(options.staging, RECORDS_FILE));
  const scratch = { copy: `${staged}.present`, salvage: `${staged}.salvaged` };
  try {
    return await step(await open(options, scratch));
  } finally {
    for (const path of Object.values(scratch))
      for (const suffix of ['', ...SIDE_FILE_SUFFIXES]) rmSync(path + suffix, { force: true });
  }
}

async function open(options: PresentOptions, scratch: Record<'copy' | 'salvage', string>): Promise<PresentRecords> {
  const file = join(options.folder, RECORDS_FILE);
  const { progress } = options;
  const phaseOf = (verb: string) => ({ phase: `${verb} the present ${RECORDS_FILE}`, files: [file], progress });
  if (!existsSync(file)) return { state: 'missing' };
  if (options.isAnotherServer) return { state: 'other-server' };
  // The latest changes are gone, and opening the database would destroy the evidence.
  if ((await findLostLog(file)) !== undefined) return { state: 'damaged' };
  const makeWritable = async () => {
    await checkFreeSpace(dirname(scratch.copy), statSync(file).size).catch((error: Error) => {
      throw new Error(
        `${file} was left by a crash or an older release, and is read from a temporary copy: ${error.message}. Free that space, or start the server once and stop it, after which no copy is needed`,
      );
    });
    await copyDatabase(file, scratch.copy, progress);
    return scratch.copy;
  };

  // SQLite reads a write-ahead log only if it may write the log's index.
  const writable = hasLog(file) ? await makeWritable() : undefined;
  const source = writable ?? immutableUri(file);
  const problem = await runTask(CHECK_TASK, source, phaseOf('checking'));
  if (problem !== undefined || recordsGaps(source, MIGRATIONS).length > 0)
    return (await runTask(SALVAGE_TASK, [source, scratch.salvage], phaseOf('salvaging')))
      ? { state: 'salvaged', uri: immutableUri(scratch.salvage) }
      : { state: 'damaged' };
  const schema = compareSchema(source);
  if (schema === 'too-new') return { state: 'too-new' };
  if (schema === 'ready' && writable === undefined) return { state: 'intact', uri: source };
  const migrated = writable ?? (await makeWritable());
  await runTask(MIGRATE_TASK, migrated, phaseOf('migrating'));
  return { state: 'intact', uri: immutableUri(migrated) };
}

/** Whether the database has anything that must outlast the restore of a copy: a history, deletions or later writes. */
export function outlastsCopy({ uri }: PresentRecords, copy: string): boolean {
  if (uri === undefined) return false;
  using database = new DatabaseSync(uri, { readOnly: true });
  database.prepare('ATTACH ? AS copy').run(immutableUri(copy));
  const select = `SELECT 1 FROM main.passwordHistorySettings UNION ALL SELECT 1 FROM main.dataDeletions WHERE deletedAt > 0
    UNION ALL SELECT 1 FROM main.users AS present LEFT JOIN copy.users AS copied USING (uid)
    WHERE present.modified > ifnull(copied.modified, 0)`;
  return database.prepare(select).get() !== undefined;
}

/** @returns `outdated` if `openRecords` would change the database */
function compareSchema(file: string): 'ready' | 'outdated' | 'too-new' {
  using database = new DatabaseSync(file, { readOnly: true });
  const version = recordsVersion(database);
  if (version !== MIGRATIONS.length) return version > MIGRATIONS.length ? 'too-new' : 'outdated';
  using latest = openRecords(':memory:');
  const tables = listTables(database);
  const hasAllTables = listTables(latest).every((name) => tables.includes(name));
  const hasCommittedBatch = database.prepare("SELECT 1 FROM batches WHERE state = 'committed'").get() !== undefined;
  return hasAllTables && !hasCommittedBatch ? 'ready' : 'outdated';
}

function listTables(database: DatabaseSync): readonly unknown[] {
  const rows = database.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all();
  return rows.map(({ name }) => name);
}
