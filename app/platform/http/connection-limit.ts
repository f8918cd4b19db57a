/** Limits the number of connections to a server, and the memory that an unauthenticated client can use per connection. */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { fitConnections, readOpenFilesLimit } from '../process/open-files-limit.ts';
import { clientNetwork } from './addresses.ts';
import { createSiteResolver } from './client-sites.ts';
import { lingerAfterEarlyResponse } from './lingering-close.ts';

/** The socket inactivity timeout during a request. */
export const STALLED_MS = 60_000;
/**
 * The maximum number of request headers. Firefox sends about 10, and a proxy adds a few. Node ignores or
 * rejects further headers, depending on its version.
 */
export const HEADERS_MAX = 100;
/**
 * The maximum number of pipelined requests. Neither Firefox nor proxies pipeline. Without a limit, Node would queue
 * thousands of responses for a client that never reads them.
 */
const PIPELINED_MAX = 4;
/** The return value with which a callback aborts llhttp, Node's HTTP parser. */
const PARSE_ERROR = -1;

interface Connection {
  readonly socket: Socket;
  /** The peer's IPv4 address or IPv6 /48. Behind a proxy, all connections have the same site. */
  readonly site: string | undefined;
  /** Pipelined requests whose responses are queued behind an earlier response. */
  queued: number;
  /** One for each unfinished request that may protect the connection from eviction. */
  readonly protections: Set<{ readonly applies: () => boolean }>;
  /** The sequence number of this connection's last activity, for LRU eviction. */
  lastUse: number;
}

export interface Connections {
  /**
   * Protects a connection from eviction until the returned function is called.
   * @param applies limits the protection to the times when it returns true
   */
  protect(socket: Socket, applies?: () => boolean): () => void;
}

/**
 * Enforces the limits on a server. At the connection limit, each new connection evicts an idle connection (one that is
 * not protected), or a protected one if there is no other.
 * The victim is the least recently used connection of the site with the most idle connections. A flood from one site
 * therefore cannot evict other clients before they send a request.
 * @param report logs why a connection was closed
 * @param configuredMax is lowered if the process cannot open that many files
 */
export function limitConnections(server: Server, report: (reason: string) => void, configuredMax: number): Connections {
  const connectionsMax = fitConnections(configuredMax, readOpenFilesLimit());
  /**
   * Open connections, keyed by IP address and port. The socket cannot be the key: with TLS, the `connection` and
   * `request` events have different socket objects.
   */
  const connections = new Map<string, Connection>();
  const keyOf = ({ remoteAddress, remotePort, localAddress }: Socket) =>
    `${remoteAddress} ${remotePort} ${localAddress}`;
  const bySocket = new WeakMap<Socket, Connection>();
  const findConnection = (socket: Socket) => {
    const cached = bySocket.get(socket);
    if (cached !== undefined) return cached;
    const connection = connections.get(keyOf(socket));
    if (connection !== undefined) bySocket.set(socket, connection);
    return connection;
  };
  let activitySequence = 0;
  const siteOf = createSiteResolver([]);
  server.maxHeadersCount = HEADERS_MAX;
  server.timeout = STALLED_MS;
  server.on('connection', (socket: Socket) => {
    if (connections.size >= connectionsMax) {
      const idle = [...connections].filter(([, connection]) => isIdle(connection));
      const candidates = idle.length > 0 ? idle : [...connections];
      candidates.sort(([, a], [, b]) => a.lastUse - b.lastUse);
      const bySite = [...Map.groupBy(candidates, ([, { site }]) => site).values()];
      const [key = '', oldest] =
        bySite.reduce((largest, group) => (group.length > largest.length ? group : largest), [])[0] ?? [];
      connections.delete(key);
      oldest?.socket.destroy();
      report(`${connectionsMax} connections are open: an idle one was closed`);
    }
    const key = keyOf(socket);
    connections.get(key)?.socket.destroy();
    const site = siteOf(clientNetwork(socket.remoteAddress ?? ''));
    activitySequence += 1;
    connections.set(key, { socket, site, queued: 0, protections: new Set(), lastUse: activitySequence });
    socket.once('close', () => connections.get(key)?.socket === socket && connections.delete(key));
  });
  server.prependListener('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
    lingerAfterEarlyResponse(response);
    const connection = findConnection(socket);
    if (connection === undefined) return;
    activitySequence += 1;
    connection.lastUse = activitySequence;
    // Node assigns the socket to a response once all earlier responses have finished.
    if (response.socket !== null) return;
    connection.queued += 1;
    response.once('socket', () => {
      connection.queued -= 1;
    });
    if (connection.queued < PIPELINED_MAX || socket.destroyed) return;
    stopParsing(socket);
    socket.destroy();
    report(`a client pipelined more than ${PIPELINED_MAX} requests`);
  });
  return {
    protect: (socket, applies = () => true) => {
      const protection = { applies };
      const protections = findConnection(socket)?.protections.add(protection);
      return () => void protections?.delete(protection);
    },
  };
}

function isIdle({ protections }: Connection): boolean {
  return protections.size === 0 || ![...protections].some(({ applies }) => applies());
}

/**
 * Aborts a socket's HTTP parser. Node otherwise parses all buffered data (up to 2,000 requests) even after the socket
 * is destroyed. There is no public API for this.
 */
function stopParsing(socket: Socket): void {
  const { parser } = socket as { parser?: { onIncoming: () => number } | null };
  if (parser !== undefined && parser !== null) parser.onIncoming = () => PARSE_ERROR;
}
