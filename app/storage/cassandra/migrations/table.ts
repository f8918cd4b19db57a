/**
 * Defines a migration and builds its CREATE TABLE statements. Applied migrations are checksummed,
 * so the output must never change.
 */

/** Options for all tables. A table takes either plain writes or LWTs, never both; its CQL comment says which. */
const COMMON_TABLE_OPTIONS = [
  // Rows are small and read one at a time, so larger chunks would waste I/O and decompression.
  "compression = {'class': 'LZ4Compressor', 'chunk_length_in_kb': 4}",
  // Tombstones are kept for ten days, and repairs run every three days. Revocations are stored as values, so they do
  // not depend on tombstones.
  'gc_grace_seconds = 864000',
  // Query another replica when a read exceeds the p99 latency.
  "speculative_retry = '99p'",
];
/** For read-heavy tables: leveled compaction minimizes the SSTables per read. */
export const MOSTLY_READ = "compaction = {'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'L4'}";
/** For tables with mixed reads and writes whose rows expire: tiered compaction. */
export const READ_AND_WRITTEN = "compaction = {'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'T4'}";

/** Never edit a migration that has run anywhere. Add one with the next number instead. */
export interface Migration {
  /** Sequential, starting at 1. */
  readonly number: number;
  /** As in the file's name. */
  readonly name: string;
  /**
   * The oldest release that can use the resulting schema, identified by the number of its latest migration. For a
   * breaking change, this equals `number`.
   */
  readonly compatibleWith: number;
  /** Idempotent CQL (`IF NOT EXISTS`, `IF EXISTS`), so that an interrupted migration can be rerun. */
  readonly statements: readonly string[];
}

/** For append-only or short-lived rows: time-window compaction drops whole SSTables as they expire. */
export function byTime(unit: 'HOURS' | 'DAYS', size: number): string {
  return `compaction = {'class': 'TimeWindowCompactionStrategy', 'compaction_window_unit': '${unit}', 'compaction_window_size': ${size}}`;
}

export function table(
  name: string,
  columns: string,
  { compaction, comment }: { compaction: string; comment: string },
): string {
  const options = [compaction, ...COMMON_TABLE_OPTIONS, `comment = '${comment}'`].join('\n  AND ');
  return `CREATE TABLE IF NOT EXISTS ${name} (${columns.trimEnd()}\n) WITH ${options}`;
}
