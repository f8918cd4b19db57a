/** Stores signed-out sessions on SQLite until all their tokens have expired. */

import type { DatabaseSync } from 'node:sqlite';
import { INTERNAL_LIMITS } from '../limits.ts';
import { createSignOutFilter, SIGN_OUT_RETENTION } from '../sign-out-filter.ts';
import { inTransaction } from './steps.ts';

export interface SignOuts {
  has(sessionId: string): boolean;
  add(sessionIds: readonly string[]): void;
}

/** @param now hundredths of a second since the epoch */
export function createSignOuts(database: DatabaseSync, now: () => number): SignOuts {
  const find = database.prepare('SELECT 1 FROM signOuts WHERE sessionId = ? AND signedOutAt > ?');
  const insert = database.prepare(
    'INSERT INTO signOuts VALUES (?1, ?2) ON CONFLICT (sessionId) DO UPDATE SET signedOutAt = max(signedOutAt, ?2)',
  );
  const prune = database.prepare(
    `DELETE FROM signOuts WHERE sessionId IN (
       SELECT sessionId FROM signOuts WHERE signedOutAt <= ? LIMIT ${INTERNAL_LIMITS.signOutsPerCall})`,
  );
  /** It is complete because this process is the only writer. */
  const filter = createSignOutFilter();
  for (const { sessionId, signedOutAt } of database.prepare('SELECT sessionId, signedOutAt FROM signOuts').iterate())
    filter.add(String(sessionId), Number(signedOutAt));
  return {
    has: (sessionId) => {
      const cutoff = now() - SIGN_OUT_RETENTION;
      return filter.mayHave(sessionId, cutoff) && find.get(sessionId, cutoff) !== undefined;
    },
    add: (sessionIds) =>
      inTransaction(database, () => {
        const signedOutAt = now();
        prune.run(signedOutAt - SIGN_OUT_RETENTION);
        for (const sessionId of sessionIds) {
          insert.run(sessionId, signedOutAt);
          filter.add(sessionId, signedOutAt);
        }
      }),
  };
}
