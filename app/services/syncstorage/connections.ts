/**
 * Limits the number of connections to the Sync storage service, and the memory that an unauthenticated client can use
 * per connection.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { clientNetwork } from '../../platform/addresses.ts';
import { createSiteOf } from '../../platform/client-sites.ts';
import { BOUNDS } from './limits.ts';

/**
 * The maximum number of request headers. Firefox sends about 10, and a proxy adds a few. Further headers are ignored.
 */
const HEADERS_MAX = 100;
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
  /** Requests without a finished response. */
  requests: number;
  /** The number of unfinished requests that are authenticated. */
  admitted: number;
  /** The sequence number of this connection's last activity, for LRU eviction. */
  lastUse: number;
}

export interface Connections {
  /** Protects a connection from eviction until the returned function is called. */
  protect(socket: Socket): () => void;
}

/**
 * Enforces the limits on a server. At the connection limit, each new connection evicts an idle connection (one with no
 * authenticated request in flight).
 * The victim is the least recently used connection of the site with the most idle connections. A flood from one site
 * therefore cannot evict other clients before they send a request.
 * @param report logs why a connection was closed
 */
export function boundConnections(server: Server, report: (reason: string) => void): Connections {
  /**
   * Open connections, keyed by IP address and port. The socket cannot be the key: with TLS, the `connection` and
   * `request` events have different socket objects.
   */
  const open = new Map<string, Connection>();
  const keyOf = ({ remoteAddress, remotePort, localAddress }: Socket) =>
    `${remoteAddress} ${remotePort} ${localAddress}`;
  const bySocket = new WeakMap<Socket, Connection>();
  const connectionOf = (socket: Socket) => {
    const known = bySocket.get(socket);
    if (known !== undefined) return known;
    const connection = open.get(keyOf(socket));
    if (connection !== undefined) bySocket.set(socket, connection);
    return connection;
  };
  let uses = 0;
  const siteOf = createSiteOf([]);
  server.maxHeadersCount = HEADERS_MAX;
  server.timeout = BOUNDS.stalledMs;
  server.on('connection', (socket: Socket) => {
    if (open.size >= BOUNDS.connections) {
      const idle = [...open].filter(([, { admitted }]) => admitted === 0);
      idle.sort(([, one], [, other]) => one.lastUse - other.lastUse);
      const bySite = [...Map.groupBy(idle, ([, { site }]) => site).values()];
      const [key = '', oldest] = bySite.reduce((most, own) => (own.length > most.length ? own : most), [])[0] ?? [];
      open.delete(key);
      oldest?.socket.destroy();
      report(`${BOUNDS.connections} connections are open: an idle one was closed`);
    }
    const key = keyOf(socket);
    open.get(key)?.socket.destroy();
    const site = siteOf(clientNetwork(socket.remoteAddress ?? ''));
    uses += 1;
    open.set(key, { socket, site, requests: 0, admitted: 0, lastUse: uses });
    socket.once('close', () => open.get(key)?.socket === socket && open.delete(key));
  });
  server.prependListener('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
    const connection = connectionOf(socket);
    if (connection === undefined) return;
    uses += 1;
    connection.lastUse = uses;
    connection.requests += 1;
    response.on('close', () => {
      connection.requests -= 1;
    });
    if (connection.requests <= PIPELINED_MAX || socket.destroyed) return;
    stopParsing(socket);
    socket.destroy();
    report(`a client pipelined more than ${PIPELINED_MAX} requests`);
  });
  return {
    protect: (socket) => {
      const connection = connectionOf(socket) ?? { admitted: 0 };
      connection.admitted += 1;
      return () => {
        connection.admitted -= 1;
      };
    },
  };
}

/**
 * Aborts a socket's HTTP parser. Node otherwise parses all buffered data (up to 2,000 requests) even after the socket
 * is destroyed. There is no public API for this.
 */
function stopParsing(socket: Socket): void {
  const { parser } = socket as { parser?: { onIncoming: () => number } | null };
  if (parser !== undefined && parser !== null) parser.onIncoming = () => PARSE_ERROR;
}
