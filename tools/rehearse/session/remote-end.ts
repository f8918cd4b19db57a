/**
 * The instance's side of SSM port forwarding in a rehearsal (the local emulation of AWS). It runs in the instance's
 * network namespace, receives a listening socket from its parent, and pipes each connection to the destination.
 */

import { Resolver } from 'node:dns/promises';
import { connect, isIP, Server, type Socket } from 'node:net';

/** The VPC resolver. */
const NAME_SERVER = '169.254.169.253';
const LOCAL_NAMES = ['localhost', ''];

const [host = '', port = ''] = process.argv.slice(2);

process.once('message', (_, server) => {
  if (server instanceof Server) server.on('connection', (client) => void forward(client));
});
// The parent process has exited.
process.once('disconnect', () => process.exit(0));

async function forward(client: Socket): Promise<void> {
  client.pause();
  const address = await resolveHost(host).catch(() => undefined);
  if (address === undefined) {
    console.error(`Connection to destination port failed: ${host} has no address here`);
    client.destroy();
    return;
  }
  const upstream = connect(Number(port), address);
  upstream.once('error', ({ message }) => console.error(`Connection to destination port failed: ${message}`));
  for (const [source, destination] of [
    [client, upstream],
    [upstream, client],
  ] as const) {
    // On a graceful close, `pipe` still delivers the buffered data.
    source.once('error', () => destination.destroy()).pipe(destination);
  }
}

async function resolveHost(name: string): Promise<string | undefined> {
  if (LOCAL_NAMES.includes(name)) return '127.0.0.1';
  if (isIP(name) !== 0) return name;
  const resolver = new Resolver({ timeout: 2000, tries: 2 });
  resolver.setServers([NAME_SERVER]);
  const [address] = await resolver.resolve4(name);
  return address;
}
