/** Simulates an instance with two interfaces in one subnet, and the VPC router, using network namespaces. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** This subnet exists only inside the namespaces. */
export const SUBNET = '10.20.40.0/26';
const GATEWAY = '10.20.40.1';
/** The instance's primary address and the node's persistent address. */
export const MACHINE_ADDRESS = '10.20.40.37';
export const NODE_ADDRESS = '10.20.40.20';
export const NODE_MAC = '02:8f:12:5a:00:01';
/** A Cassandra node in another region. */
export const PEER_ADDRESS = '10.21.40.20';

export interface TwoInterfaces {
  /** The command prefix that enters the instance's namespace. */
  readonly within: readonly string[];
  /** Mounted as /run in the namespace, so that the host's /run is untouched. */
  readonly runFolder: string;
  /** Runs a program in the instance's namespace. @returns its output. */
  onMachine(...program: readonly string[]): string;
  /** Connects from the instance to the peer. Returns the source address that the peer sees, or the error. */
  seenByPeer(port: number, from?: string): Promise<string>;
  /** Connects from the peer to the instance. Returns the source address that the instance sees, or the error. */
  seenByMachine(address: string): Promise<string>;
  remove(): void;
}

const IP_MS_MAX = 30_000;
const LISTEN = `require('node:net').createServer((s) => s.end(s.remoteAddress)).listen(+process.argv[1], process.argv[2], () => console.log('listening'))`;
const CONNECT = `require('node:net').connect({ port: +process.argv[1], host: process.argv[2], localAddress: process.argv[3], timeout: 1000 })
  .on('timeout', function () { console.log('no answer'); this.destroy(); })
  .on('error', (error) => console.log(error.code))
  .on('data', (data) => console.log(String(data)))`;

/**
 * The router drops packets with another link's source address, like the AWS source/destination check. Requires root.
 */
export function createTwoInterfaces(name: string): TwoInterfaces {
  const machine = `${name}-machine`;
  const router = `${name}-router`;
  const ip = (...parameters: readonly string[]) =>
    execFileSync('ip', parameters, { encoding: 'utf8', stdio: 'pipe', timeout: IP_MS_MAX });
  const within = (namespace: string) => (program: string, parameters: readonly string[]) =>
    ip('netns', 'exec', namespace, program, ...parameters);
  for (const namespace of [machine, router]) {
    ip('netns', 'add', namespace);
    ip('-netns', namespace, 'link', 'set', 'lo', 'up');
  }
  within(router)('sysctl', ['-qw', 'net.ipv4.conf.all.rp_filter=1', 'net.ipv4.conf.default.rp_filter=1']);
  for (const [link, mac, address] of [
    ['first', '02:8f:12:5a:00:00', MACHINE_ADDRESS],
    ['second', NODE_MAC, NODE_ADDRESS],
  ] as const) {
    ip('-netns', machine, 'link', 'add', link, 'address', mac, 'type', 'veth', 'peer', 'name', link, 'netns', router);
    ip('-netns', router, 'link', 'set', link, 'up');
    ip('-netns', router, 'address', 'add', `${GATEWAY}/32`, 'dev', link);
    ip('-netns', router, 'route', 'add', address, 'dev', link);
  }
  ip('-netns', router, 'address', 'add', `${PEER_ADDRESS}/32`, 'dev', 'lo');
  // Configure the primary interface as the operating system would at boot.
  ip('-netns', machine, 'address', 'add', `${MACHINE_ADDRESS}/26`, 'dev', 'first');
  ip('-netns', machine, 'link', 'set', 'first', 'up');
  ip('-netns', machine, 'route', 'add', 'default', 'via', GATEWAY, 'dev', 'first');

  const seen = async (listening: [string, string], connecting: [string, string | undefined], port: number) => {
    const [listener, address] = listening;
    const server = spawn('ip', ['netns', 'exec', listener, process.execPath, '-e', LISTEN, String(port), address]);
    try {
      await once(createInterface({ input: server.stdout }), 'line');
      const [connector, from] = connecting;
      const parameters = ['-e', CONNECT, String(port), address, ...(from === undefined ? [] : [from])];
      return within(connector)(process.execPath, parameters).trim();
    } finally {
      server.kill('SIGKILL');
      await once(server, 'close');
    }
  };
  const runFolder = mkdtempSync(join(tmpdir(), 'picl-idp-run-'));
  chmodSync(runFolder, 0o755);
  // `ip netns exec` gives each program its own mount namespace.
  const enter = ['netns', 'exec', machine, 'sh', '-c', 'mount --bind "$0" /run && exec "$@"', runFolder];
  return {
    within: ['ip', ...enter],
    runFolder,
    onMachine: (...program) => ip(...enter, ...program),
    seenByPeer: (port, from) => seen([router, PEER_ADDRESS], [machine, from], port),
    seenByMachine: (address) => seen([machine, address], [router, PEER_ADDRESS], 8080),
    remove: () => {
      for (const namespace of [machine, router]) ip('netns', 'delete', namespace);
      rmSync(runFolder, { recursive: true });
    },
  };
}
