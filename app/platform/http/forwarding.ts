/** Forwards requests from the main port of a box (the single-host deployment) to services in other processes. */

import { readFileSync } from 'node:fs';
import { Agent, type IncomingHttpHeaders, type RequestListener, request as sendRequest } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { isIP } from 'node:net';
import { pipeline } from 'node:stream';
import type { Log } from '../log/log.ts';
import { limitedLog } from '../log/log-limit.ts';
import { withoutBrackets } from './addresses.ts';
import { type PortSharing, respondUnavailable } from './main-port.ts';

/** The box passes the {@link Forwarding} to the webhead in this variable, as JSON. */
export const FORWARDING_VARIABLE = 'BOX_FORWARDING';
/** The limit on the main port's connections bounds the others. An idle one closes before the service would close it. */
const AGENT_OPTIONS = { keepAlive: true, maxFreeSockets: 32, timeout: 50_000 };
const HOP_BY_HOP_HEADERS = new Set(['connection', 'keep-alive', 'expect', 'upgrade', 'te', 'trailer']);

export interface Forwarding {
  /** The origin at which the service listens, or undefined if the box does not run it. */
  readonly tokenserver?: string | undefined;
  readonly syncstorage?: string | undefined;
  readonly backupMonitor?: string | undefined;
  /** PEM file of the CA of https origins. */
  readonly authorityFile?: string | undefined;
  readonly pathPrefix: string;
}

export function forwardingOf(
  { tokenserver, syncstorage, backupMonitor, authorityFile, pathPrefix }: Forwarding,
  log: Log,
): PortSharing {
  const ca = authorityFile === undefined ? undefined : readFileSync(authorityFile);
  const listenerOf = (origin: string | undefined) => (origin ? createForwarder(new URL(origin), ca, log) : undefined);
  return {
    tokenserver: listenerOf(tokenserver),
    syncstorage: listenerOf(syncstorage),
    backupMonitor: listenerOf(backupMonitor),
    pathPrefix,
    log,
  };
}

/** Streams both bodies, so that the service's own limits apply. */
function createForwarder(origin: URL, ca: Buffer | undefined, log: Log): RequestListener {
  const { protocol, port } = origin;
  const host = withoutBrackets(origin.hostname);
  // Without a server name, Node would expect a certificate for the client's Host header.
  const tls = { ca, servername: isIP(host) === 0 ? host : '' };
  const agent = protocol === 'https:' ? new TlsAgent({ ...AGENT_OPTIONS, ...tls }) : new Agent(AGENT_OPTIONS);
  const forward: RequestListener = (request, response) => {
    const { method, url: path } = request;
    const headers = endToEndHeaders(request.headers);
    const forwarded = sendRequest({ protocol, host, port, agent, method, path, headers });
    forwarded.on('response', (received) => {
      if (received.headers.connection === 'close') response.setHeader('connection', 'close');
      // Node chooses the framing, because the client may speak HTTP/1.0, as nginx does.
      const { 'transfer-encoding': _framing, ...responseHeaders } = endToEndHeaders(received.headers);
      response.writeHead(received.statusCode ?? 503, responseHeaders);
      // A truncated response closes the client's connection, so that it cannot be taken for a complete one.
      pipeline(received, response, () => undefined);
    });
    forwarded.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (response.headersSent || response.destroyed) return;
      limitedLog(log, `${port} ${code}`).warn({ port: Number(port), code }, 'returned 503: cannot forward a request');
      respondUnavailable(request, response);
    });
    response.on('close', () => {
      if (response.writableFinished && forwarded.writableEnded) return;
      // The client has left, or the service has rejected the request before its end. Discard the rest of the body, so
      // that the client can read the response.
      request.unpipe(forwarded).resume();
      forwarded.destroy();
    });
    // The service authenticates a request before its body arrives.
    forwarded.flushHeaders();
    request.pipe(forwarded);
  };
  return (request, response) => {
    try {
      forward(request, response);
    } catch (error) {
      // Node's client is stricter than its server, and throws on what it cannot send. Its message quotes the request.
      const { code } = error as NodeJS.ErrnoException;
      limitedLog(log, code).warn({ code }, 'returned 400: cannot forward a request');
      response.writeHead(400, { connection: 'close' }).end();
    }
  };
}

function endToEndHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP_HEADERS.has(name)));
}
