/**
 * Graceful HTTP server shutdown. Clients are told to reconnect before any connection is closed, so no request fails.
 */

import cluster from 'node:cluster';
import type { Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import type { FastifyInstance } from 'fastify';

declare module 'fastify' {
  interface FastifyInstance {
    /** Whether shutdown has started. Used by the load balancer health check. */
    isDraining(): boolean;
    /**
     * Responds with `connection: close` during the drain period, then closes idle connections and waits for in-flight
     * requests. Destroys any remaining connections and resolves at most 7 s after the drain period.
     */
    drainAndClose(): Promise<void>;
  }
}

const POLL_INTERVAL_MS = 25;
/** Grace period for a new connection, such as a browser's preconnect, and for a request with incomplete headers. */
const HEADERS_TIMEOUT_MS = 1000;
/**
 * Grace period for in-flight requests. Together with the longest drain (20 s), it fits within the 30 s shutdown
 * timeout.
 */
const IN_FLIGHT_TIMEOUT_MS = 6000;
/** How long a worker waits for the cluster primary to acknowledge its disconnect. */
const DISCONNECT_TIMEOUT_MS = 1000;

/**
 * Adds graceful shutdown to a server. Call this before `listen`.
 * @param drainMs how long to send `connection: close` before closing idle connections. It should exceed a busy client's
 * gap between requests, so that no request is in transit when its connection closes.
 */
export function prepareDraining(app: FastifyInstance, { drainMs }: { drainMs: number }): void {
  let draining = false;
  const allSockets = trackSockets(app, 'connection');
  // With TLS, requests arrive on the TLS socket rather than the TCP socket.
  const httpSockets = trackSockets(app, app.server instanceof TlsServer ? 'secureConnection' : 'connection');
  const { isResponding, isIdle } = trackResponses(app);
  // `close` calls this method. Node's own version would also reset a new connection whose request is still in transit,
  // and one whose client is still reading its response.
  app.server.closeIdleConnections = () => destroyAll(httpSockets, isIdle);
  // Set the header when responding, so that it also covers requests that were in flight when shutdown began.
  app.addHook('onSend', (_request, reply, _payload, done) => {
    if (draining) reply.raw.setHeader('connection', 'close');
    done();
  });
  app.decorate('isDraining', () => draining);
  app.decorate('drainAndClose', async () => {
    draining = true;
    if (app.server.listening) await waitForConnectionsToClose(app, drainMs);
    const timers = [
      setTimeout(() => destroyAll(httpSockets, (socket) => !isResponding(socket)), HEADERS_TIMEOUT_MS),
      setTimeout(() => destroyAll(allSockets), IN_FLIGHT_TIMEOUT_MS),
    ];
    await app.close().finally(() => {
      for (const timer of timers) clearTimeout(timer);
    });
    await leaveCluster();
  });
}

/** Tracks the open sockets that the server emits with the given event. */
function trackSockets({ server }: FastifyInstance, event: 'connection' | 'secureConnection'): Set<Socket> {
  const sockets = new Set<Socket>();
  server.on(event, (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  return sockets;
}

interface ConnectionStates {
  /** Whether a request has arrived whose response is not completely sent. */
  readonly isResponding: (socket: Socket) => boolean;
  /** Whether the last response is sent, and nothing has arrived since. A new connection is not idle. */
  readonly isIdle: (socket: Socket) => boolean;
}

function trackResponses({ server }: FastifyInstance): ConnectionStates {
  const unsentResponses = new WeakMap<Socket, number>();
  const bytesReadAtLastResponse = new WeakMap<Socket, number>();
  const countUnsent = (socket: Socket) => unsentResponses.get(socket) ?? 0;
  // Not a hook, which would miss the requests for other services on a box's main port.
  server.on('request', ({ socket }, response) => {
    unsentResponses.set(socket, countUnsent(socket) + 1);
    response.on('finish', () => {
      unsentResponses.set(socket, countUnsent(socket) - 1);
      bytesReadAtLastResponse.set(socket, socket.bytesRead);
    });
  });
  return {
    isResponding: (socket) => countUnsent(socket) > 0,
    isIdle: (socket) => countUnsent(socket) === 0 && bytesReadAtLastResponse.get(socket) === socket.bytesRead,
  };
}

/**
 * Disconnects a worker from the `node:cluster` primary and waits for the acknowledgment. Until then, the primary may
 * still pass new connections to the worker, which passes them back. Those connections would be reset if the worker
 * exited first.
 */
async function leaveCluster(): Promise<void> {
  const { worker } = cluster;
  if (worker?.isConnected() !== true) return;
  await new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, DISCONNECT_TIMEOUT_MS);
    worker.once('disconnect', () => {
      clearTimeout(timer);
      resolve();
    });
    worker.disconnect();
  });
}

function destroyAll(sockets: ReadonlySet<Socket>, matches: (socket: Socket) => boolean = () => true): void {
  for (const socket of sockets) if (matches(socket)) socket.destroy();
}

/** Waits until all clients have closed their connections, for at most `drainMs`. */
async function waitForConnectionsToClose({ server }: FastifyInstance, drainMs: number): Promise<void> {
  const deadline = Date.now() + drainMs;
  while (Date.now() < deadline) {
    const count = await new Promise<number>((resolve) =>
      server.getConnections((_error, connections) => resolve(connections)),
    );
    if (count === 0) return;
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}
