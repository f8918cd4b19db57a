/**
 * The main port of a box (the single-host deployment). It passes `/1.0/*` to the token server, `/1.5/*` to the storage
 * service, `/admin` to the admin page, `/__backups__` to the backup monitor and everything else to its owner, under one
 * limit on connections.
 */

import type { RequestListener, Server } from 'node:http';
import type { Log } from '../log/log.ts';
import { HEADERS_MAX } from './connection-limit.ts';
import { guardPort } from './public-port.ts';

/**
 * The request timeout of the storage service. It must allow a 2.5 MB upload over a slow connection, because the client
 * would otherwise retry that upload forever.
 */
export const UPLOAD_TIMEOUT_MS = 120_000;
/** Paths for which a 404 makes Sync clients wipe their data on the server. They may have been rewritten by a proxy. */
export const WIPE_ON_404_PATHS = /\/(?:info\/collections|storage\/(?:meta\/global|crypto\/keys))\/?(?:\?|$)/;
/** Matches at any depth, because the services accept the path prefixes of earlier URLs too. */
const API_VERSION = /\/(1\.0|1\.5)\//;
/** Captures the path of a request target, which may be an absolute URL. */
const TARGET_PATH = /^(?:https?:\/\/[^/?#]*)?([^?#]*)/i;
/** Without `Retry-After`, Firefox backs off for up to 30 minutes after a 503. */
export const RETRY_AFTER_SECONDS = 10;

export interface PortSharing {
  /** Undefined if the box does not run the service. */
  readonly tokenserver: RequestListener | undefined;
  readonly syncstorage: RequestListener | undefined;
  readonly admin?: RequestListener | undefined;
  readonly backupMonitor?: RequestListener | undefined;
  /** The path of the owner's public URL. */
  readonly pathPrefix: string;
  readonly log: Log;
}

interface MainPortOptions extends PortSharing {
  /** Serves the owner's requests. */
  readonly listener: RequestListener;
  readonly isDraining: () => boolean;
}

/** Adds the request listener to a server that has none yet. */
export function sharePort(server: Server, options: MainPortOptions): Server {
  const {
    listener: owner,
    tokenserver = owner,
    syncstorage = respondUnavailable,
    admin = owner,
    backupMonitor = owner,
    isDraining,
    log,
  } = options;
  const listeners = { owner, tokenserver, syncstorage, admin, backupMonitor };
  const { connections, watchRequest } = guardPort(server, log);
  server.requestTimeout = UPLOAD_TIMEOUT_MS;
  return server.on('request', (request, response) => {
    // Some versions of Node drop further headers silently. Without its Content-Length, a forwarded body would be read
    // as another request.
    if (request.rawHeaders.length >= 2 * HEADERS_MAX)
      return void response.writeHead(431, { connection: 'close' }).end();
    const service = serviceOf(request.url ?? '', options);
    if (service === 'syncstorage') {
      // This service rejects an unauthenticated request at once, and limits its users' slow transfers itself.
      const isAccepted = () => response.statusCode < 400;
      response.on('close', connections.protect(request.socket, isAccepted));
    } else watchRequest(request, response);
    if (isDraining()) response.setHeader('connection', 'close');
    listeners[service](request, response);
  });
}

function serviceOf(
  target: string,
  { pathPrefix, admin }: PortSharing,
): 'owner' | 'tokenserver' | 'syncstorage' | 'admin' | 'backupMonitor' {
  const [, fullPath = ''] = TARGET_PATH.exec(target) ?? [];
  // Only below the prefix, which is the path that the operator's proxy restricts.
  if (admin !== undefined && `${fullPath}/`.startsWith(`${pathPrefix}/admin/`)) return 'admin';
  const path = fullPath.startsWith(`${pathPrefix}/`) ? fullPath.slice(pathPrefix.length) : fullPath;
  if (path === '/__backups__') return 'backupMonitor';
  const version = API_VERSION.exec(path)?.[1];
  if (version === '1.5' || WIPE_ON_404_PATHS.test(path)) return 'syncstorage';
  return version === '1.0' ? 'tokenserver' : 'owner';
}

/** Responds in place of a service that is down or disabled. */
export const respondUnavailable: RequestListener = (_request, response) => {
  response.writeHead(503, { 'content-type': 'application/json', 'retry-after': String(RETRY_AFTER_SECONDS) });
  response.end('{"status":"error"}');
};
