/**
 * Helpers for locks that are stored in a Cassandra row. The owner updates the row as a heartbeat, and the lock is taken
 * over if the heartbeats stop.
 */

import { StoreUnavailable } from '../errors.ts';
import type { SchemaSession } from './schema-version.ts';

interface Heartbeat {
  readonly owner: string;
  readonly at: number;
}

/**
 * Returns a function that reports whether the lock's owner has changed, and the time since its last heartbeat. To avoid
 * clock skew, that time is measured from when this process first saw the heartbeat.
 */
export function watchHeartbeats(
  now: () => number,
): (state: Heartbeat | undefined) => { readonly isNew: boolean; readonly silentMs: number } {
  let seen: { readonly owner: string; readonly at: number; readonly since: number } | undefined;
  return (state) => {
    if (state === undefined) return { isNew: false, silentMs: 0 };
    const { owner, at } = state;
    // An owner releases the lock by setting `at` to 0.
    if (at === 0) return { isNew: false, silentMs: Number.POSITIVE_INFINITY };
    const isNew = seen?.owner !== owner;
    if (seen === undefined || isNew || seen.at !== at) seen = { owner, at, since: now() };
    return { isNew, silentMs: now() - seen.since };
  };
}

export interface Statement {
  readonly cql: string;
  readonly parameters: readonly unknown[];
}

/** Runs an LWT. @returns false if its outcome is unknown. The caller must read the row afterwards in either case. */
export async function tryLwt(session: Pick<SchemaSession, 'decide'>, { cql, parameters }: Statement): Promise<boolean> {
  try {
    await session.decide(cql, parameters);
    return true;
  } catch (error) {
    if (error instanceof StoreUnavailable && error.outcomeUnknown) return false;
    throw error;
  }
}
