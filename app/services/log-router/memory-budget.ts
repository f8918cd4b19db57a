/** Bounds the bytes that all connections of a router hold in memory. */

export interface MemoryBudget<Connection> {
  /** Sets a connection's buffered bytes; 0 removes it. Over the limit, the largest holders are evicted, possibly this one. */
  hold(connection: Connection, bytes: number): void;
  /** Counts bytes that no eviction would free, until `work` settles. */
  pin(bytes: number, work: () => Promise<void>): Promise<void>;
}

/** Evicting the largest holder keeps a sender with stalled frames from locking out the others. */
export function createMemoryBudget<Connection>({
  bytesMax,
  evict,
}: {
  readonly bytesMax: number;
  readonly evict: (connection: Connection) => void;
}): MemoryBudget<Connection> {
  const held = new Map<Connection, number>();
  let total = 0;
  const set = (connection: Connection, bytes: number) => {
    total += bytes - (held.get(connection) ?? 0);
    if (bytes === 0) held.delete(connection);
    else held.set(connection, bytes);
  };
  return {
    hold: (connection, bytes) => {
      set(connection, bytes);
      while (total > bytesMax && held.size > 0) {
        const [largest] = [...held].reduce((one, other) => (other[1] > one[1] ? other : one));
        set(largest, 0);
        evict(largest);
      }
    },
    pin: async (bytes, work) => {
      total += bytes;
      try {
        await work();
      } finally {
        total -= bytes;
      }
    },
  };
}
