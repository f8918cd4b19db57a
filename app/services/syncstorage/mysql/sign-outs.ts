/**
 * Stores signed-out sessions on MySQL until all their tokens have expired. A busy instance copies new rows to its filter
 * every few seconds. It queries a session's row only if the filter may have it, or is outdated.
 */

import { IS_READ_ONLY } from '../../../storage/mysql/session.ts';
import { INTERNAL_LIMITS } from '../limits.ts';
import { createSignOutFilter, SIGN_OUT_RETENTION } from '../sign-out-filter.ts';
import { toSyncTime } from '../times.ts';
import { readOnlyError } from './access.ts';
import { type Context, query } from './database.ts';

const REFRESH_INTERVAL_MS = 2000;
const FILTER_AGE_MS_MAX = 5000;
/** A row becomes visible later than its time says. A minute exceeds any statement's timeout. */
const REFRESH_OVERLAP = toSyncTime(60_000);
const PAGE_ROWS = 2000;

interface SignOut {
  readonly sessionId: string;
  readonly signedOutAt: number;
}

interface Page {
  /** The database's clock. */
  readonly now: number;
  readonly signOuts: readonly SignOut[];
}

export interface SignOutTable {
  insertSignOuts(sessionIds: readonly string[]): Promise<void>;
  hasSignOut(sessionId: string): Promise<boolean>;
  /** Reads in the order of time, and then of id. */
  readSignOuts(after: SignOut): Promise<Page>;
}

export function createSignOutTable({ connection: { database }, writeSlots, clock }: Context): SignOutTable {
  const write = (text: string, values: string[]) => writeSlots.retryWhileLocked(() => query(database, text, values));
  return {
    insertSignOuts: async (sessionIds) => {
      await write(
        `insert into signOuts values ${sessionIds.map(() => `(?, ${clock()})`)} as sent
         on duplicate key update signedOutAt = greatest(signOuts.signedOutAt, sent.signedOutAt)`,
        sessionIds.toSorted(),
      );
      await write(
        `delete from signOuts where signedOutAt <= ${clock()} - ${SIGN_OUT_RETENTION}
         order by signedOutAt limit ${INTERNAL_LIMITS.signOutsPerCall}`,
        [],
      );
    },
    hasSignOut: async (sessionId) => {
      const select = `select 1 from signOuts where sessionId = ? and signedOutAt > ${clock()} - ${SIGN_OUT_RETENTION}`;
      return (await query(database, select, [sessionId])).length > 0;
    },
    readSignOuts: async ({ signedOutAt, sessionId }) => {
      const rows = await query<SignOut & { now: number; isReadOnly: 0 | 1 }>(
        database,
        `select server.*, page.* from (select ${clock()} as now, ${IS_READ_ONLY} as isReadOnly) server left join (
           select sessionId, signedOutAt from signOuts where signedOutAt >= ? and (signedOutAt > ? or sessionId > ?)
           order by signedOutAt, sessionId limit ${PAGE_ROWS}) page on true order by signedOutAt, sessionId`,
        [signedOutAt, signedOutAt, sessionId],
      );
      const [server] = rows;
      if (server?.isReadOnly !== 0) throw readOnlyError();
      return { now: server.now, signOuts: server.sessionId === null ? [] : rows };
    },
  };
}

export interface SignOutWatch {
  /** False if the session is known to be signed in. Otherwise ask `hasSignOut`. */
  mayBeSignedOut(sessionId: string): boolean;
  signOut(sessionIds: readonly string[]): Promise<void>;
}

/** @param elapsedMs a monotonic clock */
export function watchSignOuts(table: SignOutTable, elapsedMs = () => performance.now()): SignOutWatch {
  const filter = createSignOutFilter();
  /** When the last complete refresh started, by `elapsedMs` and by the database's clock. */
  let refreshed = { atMs: Number.NEGATIVE_INFINITY, now: 0 };
  let nextRefreshAtMs = Number.NEGATIVE_INFINITY;

  const refresh = async () => {
    const atMs = elapsedMs();
    let after: SignOut | undefined = { signedOutAt: refreshed.now - REFRESH_OVERLAP, sessionId: '' };
    let startedAt: number | undefined;
    while (after !== undefined) {
      const { now, signOuts }: Page = await table.readSignOuts(after);
      startedAt ??= now;
      for (const { sessionId, signedOutAt } of signOuts) filter.add(sessionId, signedOutAt);
      after = signOuts[PAGE_ROWS - 1];
    }
    refreshed = { atMs, now: startedAt ?? 0 };
  };
  const startRefresh = async () => {
    nextRefreshAtMs = Number.POSITIVE_INFINITY;
    // After a failure the filter becomes outdated, and the requests' own queries report the cause.
    await refresh().catch(() => undefined);
    nextRefreshAtMs = elapsedMs() + REFRESH_INTERVAL_MS;
  };

  return {
    mayBeSignedOut: (sessionId) => {
      const atMs = elapsedMs();
      if (atMs >= nextRefreshAtMs) void startRefresh();
      const isOutdated = atMs - refreshed.atMs > FILTER_AGE_MS_MAX;
      return isOutdated || filter.mayHave(sessionId, refreshed.now - SIGN_OUT_RETENTION);
    },
    signOut: (sessionIds) => {
      // This instance need not wait for its next refresh, which corrects the time.
      for (const sessionId of sessionIds) filter.add(sessionId, refreshed.now);
      return table.insertSignOuts(sessionIds);
    },
  };
}
