/** Checks, within a read's own statement, that the caller may use the uid and that the server is the writer. */

import { IS_READ_ONLY } from '../../../storage/mysql/session.ts';
import type { Caller } from '../ports.ts';
import { checkToken, type UidAccess } from '../rules.ts';
import type { Context } from './database.ts';
import { mustClaim } from './decisions.ts';
import { claimUid, withUserLock } from './user-lock.ts';

/** The columns of {@link AccessRow}, for the user `u`. */
export const ACCESS_COLUMNS = `u.owner, u.revokedBefore, ${IS_READ_ONLY} as isReadOnly`;

export interface AccessRow extends UidAccess {
  readonly isReadOnly: 0 | 1;
}

/** A replica or former writer may lag, and a record that seems to be missing makes Firefox wipe the user's data. */
export function readOnlyError(): Error {
  return new Error('the MySQL server is read-only: SYNCSTORAGE_MYSQL_URL must name the writer');
}

/**
 * Runs a read that returns at least one row if the user has one. If the user's row or its owner is missing, records
 * it and reads again.
 * @throws StorageRefused 401, or an error if the server is read-only
 */
export async function readWithAccessCheck<Row extends AccessRow>(
  context: Context,
  caller: Caller,
  read: () => Promise<Row[]>,
): Promise<[Row, ...Row[]]> {
  let rows = await read();
  const [found] = rows;
  if (found === undefined || found.isReadOnly === 1 || mustClaim(caller, found)) {
    // A read-only server refuses this write, after which the pool closes its connections to that server.
    if (found?.isReadOnly === 1) await claimUid(context.connection.database, caller);
    // Taking the lock stores the row and its owner, within the limits on lock waits. No other work is needed.
    else await withUserLock(context, caller, async () => undefined);
    rows = await read();
  }
  const [user] = rows;
  if (user === undefined || user.isReadOnly === 1) throw readOnlyError();
  checkToken(caller, user);
  return rows as [Row, ...Row[]];
}
