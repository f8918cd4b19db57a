/** Drops the saved passwords' dates after something that the built-in storage service has not seen. */

import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { DROP_ALL_DATES } from '../../services/syncstorage/sqlite/password-history/schema.ts';

export const STALE_DATES_MARKER = 'stale-password-dates';

/** Leaves the database alone, which may be damaged or await its rescued copy. @param folder a data or staging folder */
export function markDatesStale(folder: string): void {
  writeFileSync(join(folder, STALE_DATES_MARKER), '', { mode: 0o600, flush: true });
}

/** Call this at each start, once the databases have been checked. */
export function dropStaleDates(recordsFile: string, hasBuiltInStorage: boolean): void {
  const marker = join(dirname(recordsFile), STALE_DATES_MARKER);
  if (!existsSync(recordsFile)) return;
  if (!hasBuiltInStorage) markDatesStale(dirname(recordsFile));
  else if (existsSync(marker)) {
    using database = new DatabaseSync(recordsFile);
    if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'passwordDates'").get())
      database.exec(DROP_ALL_DATES);
    rmSync(marker);
  }
}
