/** Limits the total memory that a log router's connections use for buffering. */

export interface MemoryBudget<Connection> {
  /**
   * Records how many bytes a connection has buffered. Pass 0 to stop tracking the connection. While the total exceeds
   * the limit, the connection with the largest buffer is evicted, which may be this connection.
   */
  hold(connection: Connection, bytes: number): void;
  /** Adds bytes to the total until `work` settles. Use this for memory that closing a connection would not free. */
  pin(bytes: number, work: () => Promise<void>): Promise<void>;
}

/**
 * Creates a budget. It evicts the largest buffer first, so that a sender that stalls mid-frame cannot lock out other
 * senders.
 */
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
