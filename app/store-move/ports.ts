/** What a move needs from a store. The process that opened a store has it to itself until it closes the store. */

import type { AssignmentStore } from '../storage/assignment-ports.ts';
import type { MoveMarker } from '../storage/move-marker.ts';
import type { Sequences } from '../storage/sql/dialect/dialect.ts';
import type { Kind, Records } from './records.ts';

export type Progress =
  | { readonly step: 'prepare' | 'pause' | 'open' }
  | { readonly step: 'copy' | 'verify'; readonly kind: string; readonly rows: number; readonly total: number };

/** What was verified, by kind. */
export type Totals = Readonly<Record<string, { readonly count: number; readonly digest: string }>>;

export interface Page<K extends Kind> {
  /** May be empty even if more pages follow. */
  readonly records: readonly Records[K][];
  /** The number of rows that were read, including revoked ones. */
  readonly rows: number;
  /** The position after this page, which stays valid for other processes. Undefined after the last page. */
  readonly next: string | undefined;
}

export interface ExportPort {
  /** Reads a page of live records, including expired ones. */
  read<K extends Kind>(kind: K, after: string | undefined, rowsMax: number): Promise<Page<K>>;
  /** Estimates how many rows `read` visits for all kinds. */
  estimateRows(): Promise<number>;
  sequences(): Promise<Sequences>;
}

export interface ImportPort {
  /** Stores a page and the marker with the next position. If the marker was not stored, the page can be repeated. */
  write<K extends Kind>(kind: K, records: readonly Records[K][], marker: MoveMarker): Promise<void>;
  /** Deletes all records, but keeps the uid counter. */
  clear(): Promise<void>;
  /** Ensures that future Sync uids and message indexes are above the given ones. */
  raiseSequences(sequences: Sequences): Promise<void>;
  readonly assignments: Pick<AssignmentStore, 'recountNodes' | 'retireUser' | 'endOlderCredentials'>;
}

export interface MovableStore extends ExportPort, ImportPort {
  /** Identifies the store to operators. It contains no secret. */
  readonly name: string;
  readMarker(): Promise<MoveMarker | undefined>;
  /**
   * Stores the marker and sets the services' access to match. Idempotent. A marker is written before access changes,
   * and removed afterwards, so that an interruption never leaves a closed store without one.
   */
  setMarker(marker: MoveMarker | undefined): Promise<void>;
  /** After `setMarker`, waits until the last writes of the services have reached every replica that `read` uses. */
  settle(): Promise<void>;
}

/** The additional steps for a target that has its own Sync storage. All are idempotent. */
export interface SyncMove {
  /** The URLs of the target's storage nodes. A box's data goes to the first. */
  readonly nodes: readonly string[];
  /** Whether the source lists one of them, as it does if its accounts came from the target. */
  readonly isKnownToSource: boolean;
  /** Changes whenever the source's Sync data does. */
  readonly version: string;
  /** Estimates how much Sync data passes through an SSM tunnel. */
  tunneledBytes(): number;
  /** Returns the target's nodes as they were before the move. @throws Error if the first is not registered. */
  nodesOf(marker: MoveMarker): Promise<Pick<MoveMarker, 'syncNode' | 'otherSyncNodes'>>;
  /**
   * Deletes the data and revokes the tokens of the target's users, because the source may use the same uids.
   * A moved user who has such a uid cannot sync for five minutes.
   */
  eraseTargetUsers(): Promise<void>;
  /** Returns a view of the source in which the target's node replaces the box's node. */
  relocate(marker: MoveMarker): Promise<ExportPort>;
  /** Stores its position in the target's marker. @throws Error if the copy differs. */
  copyAndVerify(marker: MoveMarker, onProgress: (progress: Progress) => void): Promise<Totals>;
  eraseCopy(): Promise<void>;
  /** Registers the target's nodes again after an undo. */
  restoreNodes(marker: MoveMarker): Promise<void>;
}

/** Large enough to hide round trips. Messages have long payloads, and a page must fit into one MySQL packet. */
const PAGE_ROWS = { messages: 100, others: 500 };

export async function* pagesOf<K extends Kind>(store: ExportPort, kind: K, after?: string): AsyncGenerator<Page<K>> {
  let next = after;
  do {
    const page = await store.read(kind, next, kind === 'messages' ? PAGE_ROWS.messages : PAGE_ROWS.others);
    yield page;
    ({ next } = page);
  } while (next !== undefined);
}
