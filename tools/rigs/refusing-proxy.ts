/** An HTTP proxy that rejects and records every request. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

interface RefusingProxy {
  readonly port: number;
  /** The requests in order: `HOST:PORT` for CONNECT, and otherwise the full URL. */
  readonly refused: readonly string[];
  stop(): Promise<void>;
}

const REFUSAL = 'HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\nConnection: close\r\n\r\n';

export async function startRefusingProxy(): Promise<RefusingProxy> {
  const refused: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    refused.push(url);
    response.writeHead(403).end();
  });
  server.on('connect', ({ url = '' }, socket) => {
    refused.push(url);
    socket.on('error', () => socket.destroy()).end(REFUSAL);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    port: (server.address() as AddressInfo).port,
    refused,
    stop: () => new Promise((resolve) => void server.close(() => resolve()).closeAllConnections()),
  };
}
