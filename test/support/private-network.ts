/**
 * A network namespace with only loopback and no DNS, in which servers can use fixed ports and public names. Browsers
 * outside reach its HTTPS sites through a proxy. The servers inside resolve only the names in their own hosts file.
 */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Preferences } from '../../app/platform/firefox/firefox-preferences.ts';
import { becomesReady, stopProcess } from '../../tools/service-process.ts';
import { tempDir } from './temp-dir.ts';

const READY_TIMEOUT_MS = 120_000;
const IS_ROOT = process.getuid?.() === 0;
const SETUP_SCRIPT = `ip link set lo up
mount --bind "$1/hosts" /etc/hosts
mount --bind "$1/nsswitch.conf" /etc/nsswitch.conf
shift
exec "$@"`;
/** Connects a Unix socket for each address to that address's port 443. Exits when the test's process does. */
const BRIDGE_SCRIPT = `
const [folder, ...addresses] = process.argv.slice(1);
for (const address of addresses)
  net.createServer((client) => stream.pipeline(client, net.connect(443, address), client, () => {}))
    .listen(path.join(folder, address));
process.stdin.resume().on('end', () => process.exit());
console.log('bridging');`;

interface PrivateNetworkOptions {
  /** The loopback address of each name that browsers can reach. */
  readonly sites: Readonly<Record<string, string>>;
  /** The address of each name that the servers can resolve. */
  readonly hosts: Readonly<Record<string, string>>;
}

interface ServerOptions {
  /** Matches the server's output once it is ready. */
  readonly ready: RegExp;
  readonly variables?: Readonly<Record<string, string>>;
}

export interface PrivateServer {
  readonly pid: number;
  /** Returns stdout and stderr so far. */
  logs(): string;
  /** @returns the exit code after SIGTERM. */
  stop(): Promise<number | null>;
}

export interface PrivateNetwork extends AsyncDisposable {
  /** Makes Firefox leave all name resolution to the proxy, which rejects everything but the sites. */
  readonly firefoxPreferences: Preferences;
  /** Starts a server, which runs at most as long as the network. */
  start(command: readonly string[], options: ServerOptions): Promise<PrivateServer>;
  /** @returns the command's stdout. Rejects if it fails. */
  run(command: readonly string[]): Promise<string>;
}

export async function createPrivateNetwork({ sites, hosts }: PrivateNetworkOptions): Promise<PrivateNetwork> {
  const folder = tempDir();
  const hostLines = Object.entries({ localhost: '127.0.0.1', ...hosts }).map(([name, ip]) => `${ip} ${name}\n`);
  writeFileSync(join(folder, 'hosts'), hostLines.join(''));
  writeFileSync(join(folder, 'nsswitch.conf'), 'passwd: files\ngroup: files\nhosts: files\n');
  const unshare = ['unshare', ...(IS_ROOT ? [] : ['--map-root-user']), '--net', '--mount'];
  const bridgeCommand = [process.execPath, '-e', BRIDGE_SCRIPT, folder, ...Object.values(sites)];
  const bridge = await startServer([...unshare, 'sh', '-euc', SETUP_SCRIPT, 'sh', folder, ...bridgeCommand], {
    ready: /^bridging$/m,
  });
  const proxy = await startTunnelProxy(folder, sites);
  const enter = [`--target=${bridge.pid}`, '--net', '--mount', `--wd=${process.cwd()}`];
  if (!IS_ROOT) enter.push('--user', '--preserve-credentials');
  const servers = [bridge];
  return {
    firefoxPreferences: {
      'network.proxy.ssl_port': (proxy.address() as AddressInfo).port,
      'network.dns.disabled': true,
    },
    start: async (command, options) => {
      const server = await startServer(['nsenter', ...enter, ...command], options);
      servers.push(server);
      return server;
    },
    run: async (command) => (await promisify(execFile)('nsenter', [...enter, ...command])).stdout.trim(),
    [Symbol.asyncDispose]: async () => {
      proxy.close();
      await Promise.all(servers.map((server) => server.stop()));
    },
  };
}

async function startServer([program = '', ...args]: readonly string[], options: ServerOptions): Promise<PrivateServer> {
  const child: ChildProcess = spawn(program, args, { env: { ...process.env, ...options.variables } });
  let logs = '';
  for (const output of [child.stdout, child.stderr])
    output?.setEncoding('utf8').on('data', (text: string) => {
      logs += text;
    });
  const stop = () => stopProcess(child, 'SIGTERM');
  if (await becomesReady(child, () => options.ready.test(logs), READY_TIMEOUT_MS))
    return { pid: child.pid ?? 0, logs: () => logs, stop };
  await stop();
  throw new Error(`${program} ${args.join(' ')} did not become ready:\n${logs}`);
}

async function startTunnelProxy(folder: string, sites: PrivateNetworkOptions['sites']): Promise<Server> {
  const proxy = createServer().on('connect', ({ url }, client) => {
    const [, address] = Object.entries(sites).find(([name]) => url === `${name}:443`) ?? [];
    client.on('error', () => client.destroy());
    if (address === undefined) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    const site = connect(join(folder, address)).on('error', () => client.destroy());
    client.write('HTTP/1.1 200 Connection Established\r\n\r\n');
    client.pipe(site).pipe(client);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  return proxy;
}
