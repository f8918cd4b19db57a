/**
 * Wraps a cassandra-driver client so that `close` closes every connection. The driver leaks some, which would keep the
 * process alive.
 */

import type cassandra from 'cassandra-driver';
import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';

export interface ClosableClient {
  readonly client: cassandra.Client;
  /** Connects, and closes the client on failure. @throws the driver's error, or a timeout error. */
  connect(): Promise<void>;
  /** Closes the client, even if it never connected. Never rejects, and takes at most a few seconds. */
  close(): Promise<void>;
}

/** Driver options that require certificate verification, which the driver disables by default. */
export type ClosableClientOptions = cassandra.DseClientOptions & {
  readonly sslOptions: { readonly ca: readonly string[]; readonly rejectUnauthorized: true };
};

/** The driver tries nodes sequentially, and can wait forever for one that hangs while connecting. */
const CONNECT_TIMEOUT_MS = 30_000;
const CLOSE_TIMEOUT_MS = 5000;

export function closableClient(driver: typeof cassandra, options: ClosableClientOptions): ClosableClient {
  const client = new driver.Client(options);
  // The driver leaks connections that it abandons before they are ready.
  const connections = abortableConnections();
  // The driver copies `sslOptions` for each connection and passes them to the socket. A getter therefore gives each
  // socket a separate abort signal.
  const { sslOptions } = (client as unknown as { readonly options: ClosableClientOptions }).options;
  Object.defineProperty(sslOptions, 'signal', { enumerable: true, get: connections.nextSignal });
  // After losing all nodes, the driver creates a new Host object for the first node that responds. It discards the old
  // Host without shutting it down, so the old Host would keep reconnecting.
  client.on('hostRemove', (host: cassandra.Host & { shutdown(): Promise<void> }) => void host.shutdown());
  preventOverlappingReconnects(client);
  const close = async () => {
    await withTimeout(client.shutdown(), CLOSE_TIMEOUT_MS).catch(() => undefined);
    connections.abort();
  };
  return {
    client,
    connect: async () => {
      try {
        await withTimeout(client.connect(), CONNECT_TIMEOUT_MS);
      } catch (error) {
        await close();
        throw error;
      }
    },
    close,
  };
}

/**
 * After losing all nodes, the driver listens twice for the next loss, and then reconnects its control connection twice
 * at once. One attempt clears the other's connection, and the resulting unhandled rejection would end the process.
 */
function preventOverlappingReconnects(client: cassandra.Client): void {
  const { controlConnection } = client as unknown as {
    readonly controlConnection: { _refresh(remainingHosts?: unknown): Promise<void> };
  };
  const refresh = controlConnection._refresh.bind(controlConnection);
  let attempt: Promise<void> | undefined;
  controlConnection._refresh = (remainingHosts) => {
    // The running attempt passes this argument when it continues with the next node.
    if (remainingHosts !== undefined) return refresh(remainingHosts);
    attempt ??= refresh().finally(() => {
      attempt = undefined;
    });
    return attempt;
  };
}

/**
 * Gives each connection its own weakly held abort signal. A shared signal would prevent garbage collection of closed
 * connections, and the driver opens a new one to each down node every few seconds.
 */
function abortableConnections(): { readonly nextSignal: () => AbortSignal; readonly abort: () => void } {
  const controllers = new WeakMap<AbortSignal, AbortController>();
  const signals = new Set<WeakRef<AbortSignal>>();
  let isAborted = false;
  return {
    nextSignal: () => {
      for (const signal of signals) if (signal.deref() === undefined) signals.delete(signal);
      const controller = new AbortController();
      controllers.set(controller.signal, controller);
      signals.add(new WeakRef(controller.signal));
      if (isAborted) controller.abort();
      return controller.signal;
    },
    abort: () => {
      isAborted = true;
      for (const reference of signals) {
        const signal = reference.deref();
        if (signal !== undefined) controllers.get(signal)?.abort();
      }
    },
  };
}
