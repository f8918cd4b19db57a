/** The operator's side of SSM port forwarding in a rehearsal (the local emulation of AWS). */

import { type ChildProcess, spawn } from 'node:child_process';
import type { Server } from 'node:net';
import { join } from 'node:path';

/** The host is an IP address, or a name that is resolved in the instance's VPC. */
export interface Destination {
  readonly host: string;
  readonly port: number;
}

/**
 * Passes a listening socket to a forwarding process in an instance's network namespace.
 * @param instanceName the instance name, which is also the namespace name.
 * @returns the forwarding process. Kill it to close the tunnel.
 */
export function forwardThroughInstance(
  instanceName: string,
  server: Server,
  { host, port }: Destination,
): ChildProcess {
  const program = [process.execPath, join(import.meta.dirname, 'remote-end.ts')];
  const forwarder = spawn('nsenter', [`--net=/run/netns/${instanceName}`, ...program, host, String(port)], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  forwarder.send('connections', server, () => server.close());
  return forwarder;
}
