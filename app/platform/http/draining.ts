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
/** Grace period for connections that have not sent complete headers yet, such as browser preconnects. */
const FIRST_REQUEST_TIMEOUT_MS = 1000;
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
  const unsentResponses = countUnsentResponses(app);
  // `close` calls this method. Node's own version would also reset a new connection whose request is still in transit,
  // and one whose client is still reading its response.
  app.server.closeIdleConnections = () => destroyAll(httpSockets, (socket) => unsentResponses.get(socket) === 0);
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
      setTimeout(() => destroyAll(httpSockets, (socket) => !unsentResponses.has(socket)), FIRST_REQUEST_TIMEOUT_MS),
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

/** Counts each socket's responses that are not completely sent. A socket has no entry before its first request. */
function countUnsentResponses({ server }: FastifyInstance): WeakMap<Socket, number> {
  const counts = new WeakMap<Socket, number>();
  const add = (socket: Socket, change: number) => counts.set(socket, (counts.get(socket) ?? 0) + change);
  // Not a hook, which would miss the requests for other services on a box's main port.
  server.on('request', ({ socket }, response) => {
    add(socket, 1);
    response.on('finish', () => add(socket, -1));
  });
  return counts;
}

/**
 * Disconnects a worker from the `node:cluster` primary and waits for the acknowledgment. Until then, the primary may
 * still pass new connections to the worker, which passes them back. Those connections would hang forever if the worker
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
