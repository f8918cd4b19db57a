/** Tunnels from a network namespace to a server outside it, over a Unix socket. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

const ENTRANCE = `const net = require('node:net');
net.createServer((one) => {
  const other = net.connect(process.argv[1]);
  for (const end of [one, other]) end.on('error', () => undefined);
  one.pipe(other).pipe(one);
}).listen(0, '127.0.0.1', function () { console.log(this.address().port); });`;

interface Tunnel {
  /** The server's URL inside the namespace. */
  readonly url: string;
  close(): Promise<void>;
}

/**
 * @param options.within the command prefix that enters the namespace.
 * @param options.url the server's URL outside the namespace.
 * @param options.socket an unused path for the Unix socket.
 */
export async function openTunnel({
  within: [command = '', ...parameters],
  url,
  socket,
}: {
  readonly within: readonly string[];
  readonly url: string;
  readonly socket: string;
}): Promise<Tunnel> {
  const { hostname, port } = new URL(url);
  const open = new Set<Socket>();
  const exit = createServer((one) => {
    const other = connect(Number(port), hostname);
    for (const end of [one, other]) {
      open.add(end);
      end.on('error', () => undefined).on('close', () => open.delete(end));
    }
    one.pipe(other).pipe(one);
  });
  exit.listen(socket);
  await once(exit, 'listening');
  const entrance = spawn(command, [...parameters, process.execPath, '-e', ENTRANCE, socket]);
  const [inside] = await once(createInterface({ input: entrance.stdout }), 'line');
  return {
    url: `http://127.0.0.1:${inside}`,
    close: async () => {
      entrance.kill('SIGKILL');
      await once(entrance, 'close');
      for (const end of open) end.destroy();
      exit.close();
    },
  };
}
