/** A simulated link between two regions: TCP proxies on loopback that delay or drop traffic. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Link {
  /** The delay in each direction. */
  delayMs: number;
  /** @returns a new port that leads to `port` across the link. */
  forward(port: number): Promise<number>;
  /** Drops all data silently, as a network partition does. */
  cut(): void;
  heal(): void;
  close(): void;
}

export function createLink(delayMs: number): Link {
  const servers: Server[] = [];
  const sockets = new Set<Socket>();
  let isCut = false;

  const relay = (from: Socket, to: Socket) => {
    let delivered: Promise<unknown> = Promise.resolve();
    const later = (deliver: () => void) => {
      delivered = Promise.all([delivered, sleep(link.delayMs)]).then(deliver);
    };
    sockets.add(from);
    from.on('error', () => undefined);
    from.on('data', (chunk) => later(() => isCut || to.write(chunk)));
    from.on('close', () => {
      sockets.delete(from);
      later(() => isCut || to.end());
    });
  };
  const disconnect = () => {
    for (const socket of sockets) socket.destroy();
  };
  const link: Link = {
    delayMs,
    forward: async (port) => {
      const server = createServer({ noDelay: true }, (client) => {
        const upstream = connect({ host: '127.0.0.1', port, noDelay: true });
        relay(client, upstream);
        relay(upstream, client);
      });
      servers.push(server);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return (server.address() as AddressInfo).port;
    },
    cut: () => {
      isCut = true;
    },
    heal: () => {
      // Connections that have lost data cannot continue.
      if (isCut) disconnect();
      isCut = false;
    },
    close: () => {
      for (const server of servers) server.close();
      disconnect();
    },
  };
  return link;
}
