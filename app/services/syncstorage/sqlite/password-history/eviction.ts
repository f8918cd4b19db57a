/**
 * Chooses the versions that a full password history drops, so that a much-changed login cannot push out another one:
 *
 * 1. Intermediate versions, which leaves each login its oldest and its newest.
 * 2. The older version of each login that has two.
 * 3. The logins' only versions, oldest first.
 *
 * Step 1 finds each version that has two earlier ones, and drops the version just before it. Step 2 does the same for
 * versions with one earlier one. A version never gains earlier ones, so each step keeps a cursor, and an upload does not
 * read the whole history.
 */

import type { DatabaseSync } from 'node:sqlite';
import type { HistoryCursor } from '../../ports.ts';
import { STEP_RECORDS } from '../steps.ts';

export interface VersionRow {
  readonly row: number;
  readonly bytes: number;
}

interface SearchedRow extends VersionRow {
  readonly id: string;
  readonly replacedAt: number;
}

/** The versions to drop next, in order, or `searching` if the search needs another step. */
type Candidates = readonly VersionRow[] | 'searching';

export interface Eviction {
  nextCandidates(history: number): Candidates;
  /** Call it when a history is deleted, because another user may get its number. */
  forget(history: number): void;
}

const START: HistoryCursor = [0, 0];

export function createEviction(database: DatabaseSync): Eviction {
  const selectAfter = database.prepare(
    `SELECT rowid AS row, bytes, id, replacedAt FROM passwordVersions INDEXED BY passwordVersionsByTime
     WHERE history = ? AND isKeys = 0 AND (replacedAt, rowid) > (?, ?) ORDER BY replacedAt, rowid LIMIT ${STEP_RECORDS}`,
  );
  const selectEarlier = database.prepare(
    `SELECT rowid AS row, bytes FROM passwordVersions INDEXED BY passwordVersionsByLogin
     WHERE history = ? AND isKeys = 0 AND id = ? AND (replacedAt, rowid) < (?, ?)
     ORDER BY replacedAt DESC, rowid DESC LIMIT 2`,
  );
  /** For each history that has been full: no version up to `cursors[count]` has `count` earlier ones. */
  const cursorsByHistory = new Map<number, Record<1 | 2, HistoryCursor>>();

  const versionsAfter = (history: number, cursor: HistoryCursor) =>
    selectAfter.all(history, ...cursor) as unknown as readonly SearchedRow[];

  /** @returns undefined if no version has `count` earlier ones */
  const findPredecessors = (history: number, count: 1 | 2): Candidates | undefined => {
    const cursors = cursorsByHistory.getOrInsert(history, { 1: START, 2: START });
    const versions = versionsAfter(history, cursors[count]);
    const predecessors: VersionRow[] = [];
    for (const { id, replacedAt, row } of versions) {
      const earlier = selectEarlier.all(history, id, replacedAt, row) as unknown as readonly VersionRow[];
      if (earlier.length >= count) predecessors.push(earlier[0] as VersionRow);
      else if (predecessors.length === 0) cursors[count] = [replacedAt, row];
    }
    if (predecessors.length > 0) return predecessors;
    return versions.length === STEP_RECORDS ? 'searching' : undefined;
  };

  return {
    nextCandidates: (history) =>
      findPredecessors(history, 2) ?? findPredecessors(history, 1) ?? versionsAfter(history, START),
    forget: (history) => void cursorsByHistory.delete(history),
  };
}
