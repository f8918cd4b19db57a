/**
 * Caches each service's list of storage nodes. Users can still be assigned to a removed node until the
 * cache expires.
 */

import type { NodeRecord } from '../../assignment-ports.ts';
import type { CassandraClient, Row } from '../client.ts';
import { textOf } from '../columns.ts';
import { nodeRecord } from './columns.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';

export type ListedStorageNode = Omit<NodeRecord, 'load'>;

export interface NodeListSnapshot {
  readonly nodes: readonly ListedStorageNode[];
  /**
   * URLs of removed nodes. A node in neither list was added after this read, or has not yet replicated from another
   * region.
   */
  readonly removed: ReadonlySet<string>;
  /** ms since the epoch */
  readonly readAt: number;
}

const CACHE_TTL_MS = 2000;

/** Creates a node list that is cached for two seconds. Concurrent callers share one read. */
export function createNodeList({ client, now }: { client: Pick<CassandraClient, 'read'>; now: () => number }): {
  nodesOf(service: string): Promise<NodeListSnapshot>;
  /** Invalidates the cache. Call it after changing a node. */
  forget(): void;
} {
  /** `freshUntil` uses the monotonic clock, so that setting the system clock back does not extend the TTL. */
  const cache = new Map<string, { readonly freshUntil: number; readonly read: Promise<NodeListSnapshot> }>();
  const read = async (service: string): Promise<NodeListSnapshot> => {
    const readAt = now();
    const rows = await client.read(ASSIGNMENT_STATEMENTS.readNodes, { service });
    const isRemoved = (row: Row) => row['removed'] === true;
    const removed = new Set(rows.filter(isRemoved).map((row) => textOf(row, 'node')));
    const nodes = rows.filter((row) => !isRemoved(row)).map(nodeRecord);
    return { nodes, removed, readAt };
  };
  return {
    nodesOf: (service) => {
      const cached = cache.get(service);
      if (cached !== undefined && performance.now() < cached.freshUntil) return cached.read;
      const entry = { freshUntil: performance.now() + CACHE_TTL_MS, read: read(service) };
      cache.set(service, entry);
      // Do not cache failures: current callers get the error, and the next caller reads again.
      entry.read.catch(() => cache.delete(service));
      return entry.read;
    },
    forget: () => cache.clear(),
  };
}
