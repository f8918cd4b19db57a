/**
 * The main port of a box (the single-host deployment). It passes `/1.0/*` to the token server, `/1.5/*` to the storage
 * service and everything else to its owner, under one limit on connections.
 */

import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import { limitConnections } from './connection-limit.ts';
import type { Log } from './log.ts';
import { limitedLog } from './log-limit.ts';

/**
 * The request timeout of the storage service. It must allow a 2.5 MB upload over a slow connection, because the client
 * would otherwise retry that upload forever.
 */
export const UPLOAD_TIMEOUT_MS = 120_000;
/** More than the requests that all services together admit, so that there is an idle connection to evict. */
const CONNECTIONS_MAX = 1024;
/**
 * Matches at any depth, so that the storage service also sees paths that a proxy has rewritten. It responds to those
 * with 503, whereas a 404 would make Firefox wipe its data on the server.
 */
const API_VERSION = /^[^?]*?\/(1\.0|1\.5)\//;

export interface PortSharing {
  /** Undefined if the box does not run the service. */
  readonly tokenserver: RequestListener | undefined;
  readonly syncstorage: RequestListener | undefined;
  /** The path of the owner's public URL. */
  readonly pathPrefix: string;
  readonly log: Log;
}

interface SharedPortOptions extends PortSharing {
  /** Serves the owner's requests. */
  readonly listener: RequestListener;
  readonly isDraining: () => boolean;
}

/** Adds the request listener to a server that has none yet. */
export function sharePort(server: Server, options: SharedPortOptions): Server {
  const { tokenserver, syncstorage, listener: owner, pathPrefix, isDraining, log } = options;
  const connections = limitPublicConnections(server, log);
  // Node has one timeout per server, so the shorter one is enforced below.
  const bodyTimeoutMs = server.requestTimeout;
  server.requestTimeout = UPLOAD_TIMEOUT_MS;
  const listenerOf = ({ url = '' }: IncomingMessage) => {
    const path = url.startsWith(`${pathPrefix}/`) ? url.slice(pathPrefix.length) : url;
    const version = API_VERSION.exec(path)?.[1];
    if (version === undefined) return owner;
    return (version === '1.5' ? syncstorage : tokenserver) ?? owner;
  };
  return server.on('request', (request, response) => {
    const listener = listenerOf(request);
    const isStorage = listener === syncstorage;
    // The storage service rejects an unauthenticated request at once, and limits its users' slow transfers itself. The
    // other services read anyone's body, so their requests are protected only while the client waits for the server.
    const isProtected = isStorage ? () => response.statusCode < 400 : () => request.complete && !response.writableEnded;
    response.on('close', connections.protect(request.socket, isProtected));
    if (!isStorage && hasBody(request)) limitBodyTime(server, { request, response, timeoutMs: bodyTimeoutMs });
    if (isDraining()) response.setHeader('connection', 'close');
    listener(request, response);
  });
}

/** Keeps a flood of connections to a public port from using up the memory and file descriptors of the process. */
export function limitPublicConnections(server: Server, log: Log): ReturnType<typeof limitConnections> {
  const report = (reason: string) => limitedLog(log, reason).warn({ reason }, 'closed a connection');
  return limitConnections(server, report, CONNECTIONS_MAX);
}

function hasBody({ headers }: IncomingMessage): boolean {
  return 'content-length' in headers || 'transfer-encoding' in headers;
}

/** Ends a request whose body is late, in the same way as Node's own timeout. */
function limitBodyTime(
  server: Server,
  { request, response, timeoutMs }: { request: IncomingMessage; response: ServerResponse; timeoutMs: number },
): void {
  const timer = setTimeout(() => {
    if (request.complete) return;
    const error = Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' });
    server.emit('clientError', error, request.socket);
  }, timeoutMs).unref();
  response.on('close', () => clearTimeout(timer));
}
