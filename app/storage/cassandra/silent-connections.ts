/**
 * Detects dead connections to a Cassandra node that has dropped off the network. The driver detects a dead connection
 * only if it is idle, because each request postpones the driver's heartbeat. The unanswered requests do not count as
 * timeouts either, because their speculative retries succeed on another node.
 */

import type cassandra from 'cassandra-driver';

export const SILENCE_CHECK_MS = 1000;

/** Private fields of the driver's connection class. A test checks that they exist. */
interface Connection {
  readonly netClient?: { readonly bytesRead: number };
  readonly sendingIdleQuery?: boolean;
  getInFlight(): number;
  /** Sends a heartbeat. If that times out, the driver closes the connection, and avoids the node until it can connect again. */
  _idleTimeoutHandler(): void;
}

type Host = cassandra.Host & { readonly pool: { readonly connections: readonly Connection[] } };

/**
 * Creates a check that sends a heartbeat on each connection that has requests in flight and has received nothing for
 * `silenceMs`. Call the check every `SILENCE_CHECK_MS`.
 */
export function createSilenceCheck(client: Pick<cassandra.Client, 'hosts'>, silenceMs: number): () => void {
  const observations = new WeakMap<Connection, { bytesRead: number | undefined; silentMs: number }>();
  const check = (connection: Connection) => {
    const bytesRead = connection.netClient?.bytesRead;
    const previous = observations.get(connection);
    const isSilent = previous !== undefined && previous.bytesRead === bytesRead && connection.getInFlight() > 0;
    const silentMs = isSilent ? previous.silentMs + SILENCE_CHECK_MS : 0;
    observations.set(connection, { bytesRead, silentMs });
    if (silentMs >= silenceMs && !connection.sendingIdleQuery) connection._idleTimeoutHandler();
  };
  return () => {
    for (const host of client.hosts.values() as Host[]) host.pool.connections.forEach(check);
  };
}
