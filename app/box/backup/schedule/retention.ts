/** Decides which scheduled backups to keep. Days and weeks are those of the steady clock, in the host's time zone. */

import { DAY_MS } from '../../../platform/durations.ts';
import { type ClockReading, steadyTimeOf } from '../../../platform/time/steady-clock.ts';
import { isIncomplete } from './names.ts';

/** How many backups are kept that were not the first of their day. */
export const EXTRAS_MAX = 3;
/** How many schema states keep a backup. An upgrade that fails halfway passes through two. */
const MIGRATIONS_MAX = 3;
/** Day 0, 1970-01-01, was three days after a Monday. */
const DAYS_SINCE_MONDAY = 3;

export interface Retention {
  readonly days: number;
  readonly weeks: number;
}

interface DatedBackup extends ClockReading {
  readonly name: string;
  /** Set if the backup preceded a migration. Equal values mean that the same migrations were pending. */
  readonly pendingMigrations?: string | undefined;
}

/**
 * Selects the backups to delete. It counts the days and weeks that have a backup instead of measuring ages, so a
 * long downtime does not expire the history. An incomplete backup never displaces a complete one.
 * @param backups in the order in which they were written. The last one is always kept.
 */
export function selectExpired<Backup extends DatedBackup>(
  backups: readonly Backup[],
  retention: Retention,
): readonly Backup[] {
  const complete = backups.filter((backup) => !isIncomplete(backup));
  const kept = new Set([...selectKept(complete, retention), ...selectKept(backups, retention).filter(isIncomplete)]);
  return backups.filter((backup) => !kept.has(backup));
}

function selectKept<Backup extends DatedBackup>(backups: readonly Backup[], retention: Retention): Backup[] {
  const regular = backups.filter(({ pendingMigrations }) => pendingMigrations === undefined);
  return [...backups.slice(-1), ...selectRecent(regular, retention), ...selectBeforeMigrations(backups)];
}

/** Selects the first backup of each recent day, the first of each week before those, and the newest extra ones. */
function selectRecent<Backup extends DatedBackup>(backups: readonly Backup[], retention: Retention): Backup[] {
  const firstOfDays = firstOfEach(backups, dayOf);
  const daily = lastOf(firstOfDays, retention.days);
  const olderWeeks = firstOfEach(firstOfDays, weekOf).filter((backup) => !daily.includes(backup));
  const keptDays = new Set(daily.map(dayOf));
  const extras = backups.filter((backup) => keptDays.has(dayOf(backup)) && !daily.includes(backup));
  return [...daily, ...lastOf(olderWeeks, retention.weeks), ...lastOf(extras, EXTRAS_MAX)];
}

/**
 * Selects the first and the newest backup of each recent schema state. Neither a restart loop nor the restore of an
 * older backup can then replace the last state that the previous release wrote.
 */
function selectBeforeMigrations<Backup extends DatedBackup>(backups: readonly Backup[]): Backup[] {
  const newestFirst = backups.filter(({ pendingMigrations }) => pendingMigrations !== undefined).reverse();
  const states = [...Map.groupBy(newestFirst, ({ pendingMigrations }) => pendingMigrations).values()];
  return states.slice(0, MIGRATIONS_MAX).flatMap((state) => [...state.slice(0, 1), ...state.slice(-1)]);
}

function firstOfEach<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[] {
  return [...Map.groupBy(items, keyOf).values()].flatMap((group) => group.slice(0, 1));
}

function lastOf<Item>(items: readonly Item[], count: number): Item[] {
  return items.slice(Math.max(0, items.length - count));
}

function dayOf(backup: DatedBackup): number {
  const date = new Date(steadyTimeOf(backup));
  return Date.UTC(date.getFullYear(), date.getMonth(), date.getDate()) / DAY_MS;
}

function weekOf(backup: DatedBackup): number {
  return Math.floor((dayOf(backup) + DAYS_SINCE_MONDAY) / 7);
}
