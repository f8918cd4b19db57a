/** Limits the total memory that a log router's connections use for buffering. */

export interface MemoryBudget<Connection> {
  /**
   * Records how many bytes a connection has buffered. Pass 0 to stop tracking the connection. While the total exceeds
   * the limit, the connection with the largest buffer is evicted, which may be this connection.
   */
  setBuffered(connection: Connection, bytes: number): void;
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
  const bytesByConnection = new Map<Connection, number>();
  let total = 0;
  const setBytes = (connection: Connection, bytes: number) => {
    total += bytes - (bytesByConnection.get(connection) ?? 0);
    if (bytes === 0) bytesByConnection.delete(connection);
    else bytesByConnection.set(connection, bytes);
  };
  return {
    setBuffered: (connection, bytes) => {
      setBytes(connection, bytes);
      while (total > bytesMax && bytesByConnection.size > 0) {
        const [largest] = [...bytesByConnection].reduce((max, entry) => (entry[1] > max[1] ? entry : max));
        setBytes(largest, 0);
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
