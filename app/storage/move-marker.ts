/** The marker that `picl-idp store move` writes into its source and its target. A store in normal use has none. */

import { sql } from 'kysely';
import type { NodeRecord } from './assignment-ports.ts';
import type { Database } from './sql/schema.ts';

/** The marker's key: a setting in `dynamic_settings` on SQL, and a scope in `picl.fences` on Cassandra. */
export const MARKER_KEY = 'store-move';

/** The number of a pseudo-migration in a closed store. Older releases reject the store because they do not know it. */
export const MARKER_MIGRATION = 9999;

type RegisteredNode = Omit<NodeRecord, 'load'> & { readonly service: string };

export interface MoveMarker {
  /** The same in the source and the target of one move. */
  readonly id: string;
  /** A source is `paused`, then `moved`. A target is `reserved`, `filling`, `verified`, and then loses its marker. */
  readonly state: 'paused' | 'moved' | 'reserved' | 'filling' | 'verified';
  /** The name of the other store. */
  readonly peer: string;
  /** When the move started, in epoch ms. Records that had expired by then are not copied. */
  readonly startedAt: number;
  /** Where the copy continues. */
  readonly progress?: { readonly kind: string; readonly after: string | undefined; readonly rows: number };
  /** Where the copy of the Sync data continues. */
  readonly syncProgress?: MoveMarker['progress'];
  /** The target's own storage node, which stays registered although the target is cleared. */
  readonly syncNode?: RegisteredNode;
  /** The target's other nodes, which also stay registered, but get no copied data. */
  readonly otherSyncNodes?: readonly RegisteredNode[];
  /** Identifies the state of the source's Sync data when the copy began. */
  readonly syncVersion?: string;
  /** The marker that the target had from an earlier move. An undo restores it. */
  readonly previous?: MoveMarker | undefined;
}

/** Whether services may read a store with this marker. They may write only to a store without one. */
export function isReadable(marker: MoveMarker | undefined): boolean {
  return marker === undefined || marker.state === 'paused' || marker.state === 'verified';
}

export function isSource(marker: MoveMarker | undefined): boolean {
  return marker?.state === 'paused' || marker?.state === 'moved';
}

/** Whether the other store is the temporary cluster of `picl-idp cluster restore`. */
export function isRestore({ peer }: Pick<MoveMarker, 'peer'>): boolean {
  return /^picl-idp-\w+-restore-\w+$/.test(peer);
}

/** Tells the operator why the store is closed. */
export function describeMarker({ state, peer, startedAt }: MoveMarker): string {
  if (isRestore({ peer })) return `a restore through ${peer} is unfinished; run picl-idp cluster restore again`;
  if (state === 'moved')
    return `the accounts were moved to ${peer} on ${new Date(startedAt).toISOString().slice(0, 10)}; use that store`;
  return `a move ${state === 'paused' ? 'to' : 'from'} ${peer} is unfinished; run picl-idp store move again, or with --undo`;
}

export async function readSqlMarker(database: Database): Promise<MoveMarker | undefined> {
  const query = sql<{ value: string }>`select value from dynamic_settings where setting = ${MARKER_KEY}`;
  const [row] = (await query.execute(database)).rows;
  return row && JSON.parse(row.value);
}

export const READ_CASSANDRA_MARKER = `SELECT reason, WRITETIME(reason) AS written_at FROM picl.fences
  WHERE scope = '${MARKER_KEY}' AND region = 'all'`;

/** Parses the result of {@link READ_CASSANDRA_MARKER}. */
export function cassandraMarker([row]: readonly Readonly<Record<string, unknown>>[]): MoveMarker | undefined {
  return row?.['reason'] ? JSON.parse(String(row['reason'])) : undefined;
}
