/** A reverse proxy that records every request, so that a test can assert that a service never received a value. */

import { createServer, request as forward, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';

/** A completed request. The sizes include the headers. */
export interface Exchange {
  readonly method: string;
  readonly url: string;
  readonly status: number;
  readonly requestBytes: number;
  readonly responseBytes: number;
  readonly isNewConnection: boolean;
}

/** A request, and the head of its response. */
export interface Message {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly status: number;
  readonly responseHeaders: IncomingHttpHeaders;
}

export interface RecordingForwarder {
  readonly url: string;
  /** The upstream URL. Change it only while no request is in flight. */
  target: string;
  /** Overrides `target` by path prefix. */
  readonly targetsBelow: Map<string, string>;
  /** The request line, headers and body of every request so far. */
  readonly received: readonly string[];
  readonly exchanges: Exchange[];
  readonly messages: readonly Message[];
  /** Closes the idle connections, as a load balancer does after its idle timeout. */
  closeIdleConnections(): void;
  stop(): Promise<void>;
}

export async function startRecordingForwarder(): Promise<RecordingForwarder> {
  const received: string[] = [];
  const exchanges: Exchange[] = [];
  const messages: Message[] = [];
  const countedBytes = new WeakMap<Socket, { bytesRead: number; bytesWritten: number }>();
  const forwarder = { target: '', targetsBelow: new Map<string, string>() };
  const server = createServer(async (incoming, reply) => {
    const { method = 'GET', url = '/', headers, socket } = incoming;
    const body = Buffer.concat(await incoming.toArray());
    received.push([`${method} ${url}`, JSON.stringify(headers), body.toString('latin1')].join('\n'));
    reply.once('finish', () => {
      const { bytesRead, bytesWritten } = socket;
      const before = countedBytes.get(socket);
      countedBytes.set(socket, { bytesRead, bytesWritten });
      exchanges.push({
        method,
        url,
        status: reply.statusCode,
        requestBytes: bytesRead - (before?.bytesRead ?? 0),
        responseBytes: bytesWritten - (before?.bytesWritten ?? 0),
        isNewConnection: before === undefined,
      });
    });
    const [, target = forwarder.target] = [...forwarder.targetsBelow].find(([path]) => url.startsWith(path)) ?? [];
    const outgoing = forward(target + url, { method, headers }, (response) => {
      const status = response.statusCode ?? 502;
      messages.push({ method, url, headers, body: body.toString(), status, responseHeaders: response.headers });
      reply.writeHead(status, response.rawHeaders);
      response.pipe(reply);
    });
    outgoing.on('error', () => reply.writeHead(502).end());
    outgoing.end(body);
  });
  // The forwarded `Keep-Alive` header promises 75 s, so closing after Node's default of 5 s would race with requests.
  server.keepAliveTimeout = 0;
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return Object.assign(forwarder, {
    url,
    received,
    exchanges,
    messages,
    closeIdleConnections: () => server.closeIdleConnections(),
    stop: async () => {
      server.close().closeAllConnections();
    },
  });
}
