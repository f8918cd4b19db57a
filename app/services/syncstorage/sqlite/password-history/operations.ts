/** What a user can do with their password history in SQLite. */

import type { DatabaseSync } from 'node:sqlite';
import type { PasswordVersion } from '../../../../domain/password-history/api.ts';
import { DAY_MS } from '../../../../platform/durations.ts';
import type { Caller, HistoryCursor, PasswordHistoryOperations, Task } from '../../ports.ts';
import { fromSyncTime, toSyncTime } from '../../times.ts';
import type { Cleaner } from '../cleaner.ts';
import type { Flusher } from '../flusher.ts';
import { rowsForOneStep } from '../steps.ts';
import type { ExpiryClock } from './expiry-clock.ts';
import type { HistoryRemoval } from './removal.ts';

/** A page also ends after one step's bytes. */
const PAGE_VERSIONS = 500;
const FIRST_PAGE: HistoryCursor = [Number.MAX_SAFE_INTEGER, 0];

interface Dependencies {
  readonly days: number;
  readonly recordingSince: number;
  readonly clock: ExpiryClock;
  readonly history: HistoryRemoval;
  readonly cleaner: Cleaner;
  readonly prepareAccess: (caller: Caller) => Task;
  readonly flush: Flusher['flush'];
  /** Hundredths of a second since the epoch. */
  readonly now: () => number;
}

interface ListedRow {
  readonly row: number;
  readonly replacedAt: number;
  readonly bytes: number;
}

export function createHistoryOperations(database: DatabaseSync, deps: Dependencies): PasswordHistoryOperations {
  const { days, recordingSince, clock, history, cleaner, prepareAccess, flush, now } = deps;
  const ofUser = 'history = (SELECT number FROM passwordHistories WHERE uid = ?)';
  const selectWipes = database.prepare(`SELECT number FROM passwordHistoryWipes WHERE ${ofUser}`);
  const selectKeys = database.prepare(
    `SELECT payload FROM passwordVersions WHERE ${ofUser} AND isKeys = 1 ORDER BY replacedAt DESC`,
  );
  const selectRows = database.prepare(
    `SELECT rowid AS row, replacedAt, bytes FROM passwordVersions INDEXED BY passwordVersionsByTime
     WHERE ${ofUser} AND isKeys = 0 AND (replacedAt, rowid) < (?, ?) AND savedAt > ?
     ORDER BY replacedAt DESC, rowid DESC LIMIT ${PAGE_VERSIONS + 1}`,
  );
  const selectVersion = database.prepare('SELECT id, payload, modified FROM passwordVersions WHERE rowid = ?');
  const selectCompleteSince = database.prepare('SELECT completeSince FROM passwordHistories WHERE uid = ?');
  const selectAccount = database.prepare('SELECT isEnabled, erasedAt FROM passwordHistoryAccounts WHERE owner = ?');

  const isEnabledFor = (owner: string) => selectAccount.get(owner)?.['isEnabled'] !== 0;
  const completeSinceOf = (uid: number, owner: string) => {
    if (!isEnabledFor(owner)) return now();
    const removedUntil = Number(selectCompleteSince.get(uid)?.['completeSince'] ?? 0);
    const erasedAt = Number(selectAccount.get(owner)?.['erasedAt'] ?? 0);
    return Math.max(now() - toSyncTime(days * DAY_MS), recordingSince, removedUntil, erasedAt);
  };
  const readVersion = ({ row, replacedAt }: ListedRow): PasswordVersion => {
    const { id, payload, modified } = selectVersion.get(row) as Omit<PasswordVersion, 'replacedAt'>;
    return { id, payload, modified: fromSyncTime(modified), replacedAt: fromSyncTime(replacedAt) };
  };

  return {
    *page(caller, after) {
      yield* prepareAccess(caller);
      const { uid, owner } = caller;
      history.eraseIfKeyChanged(caller);
      // A wiped collection's records become versions only as they are removed.
      for (const { number } of selectWipes.all(uid)) yield* cleaner.finishDeletion(Number(number));
      yield* history.trim(uid);
      const cutoff = clock.cutoff();
      const found = selectRows.all(uid, ...(after ?? FIRST_PAGE), cutoff) as unknown as readonly ListedRow[];
      const rows = rowsForOneStep(found.slice(0, PAGE_VERSIONS));
      const last = rows.length < found.length ? rows.at(-1) : undefined;
      return {
        days,
        isEnabled: isEnabledFor(owner),
        since: fromSyncTime(completeSinceOf(uid, owner)),
        keys: after === undefined ? selectKeys.all(uid).map(({ payload }) => String(payload)) : [],
        versions: rows.map(readVersion),
        next: last && [last.replacedAt, last.row],
      };
    },
    *erase(caller) {
      yield* prepareAccess(caller);
      history.eraseAccount(caller.owner, isEnabledFor(caller.owner));
      yield flush(caller.uid);
    },
    *setEnabled(caller, isEnabled) {
      yield* prepareAccess(caller);
      if (isEnabled && isEnabledFor(caller.owner)) return;
      // Turning it on finds nothing to erase, and sets the time from which the history is complete.
      history.eraseAccount(caller.owner, isEnabled);
      yield flush(caller.uid);
    },
  };
}
