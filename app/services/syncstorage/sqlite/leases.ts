/** Stores each user's lease in SQLite. */

import type { DatabaseSync } from 'node:sqlite';
import type { Caller } from '../ports.ts';
import { changesLease } from '../rules.ts';

export interface Leases {
  textOf(uid: number): string | null;
  /** Stores the caller's next lease, unless a deletion of the user's data has removed the expected one meanwhile. */
  update(caller: Caller): void;
  remove(uid: number): void;
}

export function createLeases(database: DatabaseSync): Leases {
  const upsert = database.prepare('INSERT OR REPLACE INTO leases (uid, lease) VALUES (?, ?)');
  const deleteRow = database.prepare('DELETE FROM leases WHERE uid = ?');
  const rows = database.prepare('SELECT uid, lease FROM leases').all();
  /** Saves every write a query. It is reliable because this process is the only writer, and few users have a lease. */
  const texts = new Map(rows.map(({ uid, lease }) => [Number(uid), String(lease)]));
  const textOf = (uid: number) => texts.get(uid) ?? null;
  const remove = (uid: number) => {
    if (!texts.has(uid)) return;
    deleteRow.run(uid);
    texts.delete(uid);
  };
  return {
    textOf,
    remove,
    update: ({ uid, leaseUpdate }) => {
      if (!changesLease(leaseUpdate) || leaseUpdate?.expected !== textOf(uid)) return;
      if (leaseUpdate.next === null) return remove(uid);
      upsert.run(uid, leaseUpdate.next);
      texts.set(uid, leaseUpdate.next);
    },
  };
}
