/** Finds free ports for processes that must know each other's ports before any of them runs. */

import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { retry } from '../../platform/concurrency/waiting.ts';
import { LOOPBACK } from './listening.ts';

/** How long to wait for a busy port. Child processes left over from a killed run take a moment to exit. */
const BUSY_PORT_TIMEOUT_MS = 2000;
const RETRY_INTERVAL_MS = 50;
const PORTS_END = 65_536;

/** The result of `findPorts` if it has allocated no port. In a request, 0 asks for any free port instead. */
export const NO_PORT = 0;

export interface BoxPorts {
  readonly webhead: number;
  readonly mailHttp: number;
  readonly mailSmtp: number;
  readonly dbwriter: number;
  readonly keysigner: number;
  readonly tokenserver: number;
  /** `NO_PORT` if the storage service is disabled. */
  readonly syncstorage: number;
}

/** A requested port is not free. */
export class PortTaken extends Error {
  override readonly name = 'PortTaken';
}

export type RequestedPort =
  /** Exactly this port, or any free port for 0. */
  | number
  /** The first free port from this one upwards. */
  | { readonly from: number }
  /** This port, or none. */
  | { readonly ifFree: number }
  /** This port, or any free port. */
  | { readonly preferred: number };

const MAX_BIND_ATTEMPTS = 50;
/**
 * The range for random ports. It lies below the ephemeral range, so the kernel cannot assign a chosen port to another
 * socket before our process binds it. It also avoids the fixed ports of the data folders in `test/releases`.
 */
const RANDOM_PORTS_START = 11_000;
const RANDOM_PORTS_END = 19_000;

/** The lock of each port that this process has reserved. */
const reservations = new Map<number, Server>();

/**
 * Finds a free port for each request. The result is `NO_PORT` for an undefined request or a busy optional port. Ports
 * stay bound until all are found, so none is returned twice. A random port stays reserved until this process exits,
 * because it is unbound whenever its service restarts.
 * @param hosts the address to bind for each port; defaults to loopback.
 * @param settings how the operator sets each port, for the error about a busy one.
 * @throws PortTaken
 */
export async function findPorts<Name extends string>(
  requests: Readonly<Record<Name, RequestedPort | undefined>>,
  hosts?: Readonly<Partial<Record<Name, string>>>,
  settings?: Readonly<Partial<Record<Name, string>>>,
): Promise<Record<Name, number>> {
  const boundServers: Server[] = [];
  try {
    const allocated: [string, number][] = [];
    for (const [name, request] of Object.entries<RequestedPort | undefined>(requests)) {
      const host = hosts?.[name as Name] ?? LOOPBACK;
      // A preference gives way to another service that needs exactly that port.
      const givesWay = isPreference(request) && Object.values(requests).includes(request.preferred);
      const server = await bindRequested(givesWay ? 0 : request, host).catch((error: PortTaken) => {
        const setting = settings?.[name as Name];
        if (setting === undefined || !isInUse(error)) throw error;
        throw new PortTaken(`${error.message}; set another port with ${setting}`, { cause: error.cause });
      });
      if (server !== undefined) boundServers.push(server);
      const address = server?.address();
      allocated.push([name, typeof address === 'object' ? (address?.port ?? NO_PORT) : NO_PORT]);
    }
    return Object.fromEntries(allocated) as Record<Name, number>;
  } finally {
    await Promise.all(boundServers.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

/** Reserves a random port only until `start` settles. Use it for a program that gets a new port at each start. */
export async function withFreePort<Result>(start: (port: number) => Promise<Result>): Promise<Result> {
  const { port } = await findPorts({ port: 0 });
  try {
    return await start(port);
  } finally {
    release(port);
  }
}

function isPreference(request: RequestedPort | undefined): request is { readonly preferred: number } {
  return typeof request === 'object' && 'preferred' in request;
}

/** Returns the request's first choice, if `findPorts` has replaced it because another program uses it. */
export function replacedPort(request: RequestedPort | undefined, found: BoxPorts): number | undefined {
  if (typeof request !== 'object' || 'ifFree' in request) return undefined;
  const firstChoice = isPreference(request) ? request.preferred : request.from;
  return Object.values(found).includes(firstChoice) ? undefined : firstChoice;
}

async function bindRequested(request: RequestedPort | undefined, host: string): Promise<Server | undefined> {
  if (request === undefined) return undefined;
  if (request === 0) return bindRandom(host);
  if (typeof request === 'number') return bindWithRetry(request, host);
  if (isPreference(request)) return bindWithRetry(request.preferred, host).catch(() => bindRandom(host));
  return 'from' in request
    ? bindNextFree(request.from, host)
    : bindWithRetry(request.ifFree, host).catch(() => undefined);
}

async function bindNextFree(from: number, host: string): Promise<Server> {
  for (let port = from; port < from + MAX_BIND_ATTEMPTS && port < PORTS_END; port += 1) {
    const server = await bind(port, host).catch(() => undefined);
    if (server !== undefined) return server;
  }
  return bindRandom(host);
}

async function bindRandom(host: string): Promise<Server> {
  for (let tries = 0; tries < MAX_BIND_ATTEMPTS; tries += 1) {
    const port = randomInt(RANDOM_PORTS_START, RANDOM_PORTS_END);
    if (!(await reserve(port))) continue;
    const server = await bind(port, host).catch(() => undefined);
    if (server !== undefined) return server;
    release(port);
  }
  // Let the kernel choose. This also surfaces the error if the address cannot be bound at all.
  return bind(0, host);
}

/**
 * Keeps other callers of `findPorts` from choosing the port at random. The lock is an abstract socket, which only Linux has.
 * @returns false if another caller has reserved the port
 */
function reserve(port: number): Promise<boolean> {
  if (process.platform !== 'linux') return Promise.resolve(true);
  return new Promise((resolve) => {
    const lock = createServer((socket) => socket.destroy()).unref();
    lock.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EADDRINUSE'));
    lock.listen({ path: `\0picl-idp-port-${port}`, exclusive: true }, () => {
      reservations.set(port, lock);
      resolve(true);
    });
  });
}

function release(port: number): void {
  reservations.get(port)?.close();
  reservations.delete(port);
}

function isInUse(error: unknown): boolean {
  return ((error as PortTaken).cause as NodeJS.ErrnoException).code === 'EADDRINUSE';
}

async function bindWithRetry(port: number, host: string): Promise<Server> {
  const deadline = Date.now() + BUSY_PORT_TIMEOUT_MS;
  const shouldRetry = (error: unknown) => isInUse(error) && Date.now() <= deadline;
  const server = await retry(() => bind(port, host), { shouldRetry, pause: () => wait(RETRY_INTERVAL_MS) });
  // An earlier start may have chosen this port at random. Its reservation ended with that process.
  if (port >= RANDOM_PORTS_START && port < RANDOM_PORTS_END) await reserve(port);
  return server;
}

function bind(port: number, host: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (cause) => reject(new PortTaken(describeListenError(cause, { port, host }), { cause })));
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}

function describeListenError(
  { code, message }: NodeJS.ErrnoException,
  { port, host }: { port: number; host: string },
): string {
  switch (code) {
    case 'EADDRINUSE':
      return `port ${port} cannot be used: it is already in use`;
    case 'EACCES':
      return `port ${port} cannot be used: permission denied; choose a port above 1023`;
    case 'EADDRNOTAVAIL':
    case 'EAFNOSUPPORT':
    case 'ENOTFOUND':
      return `cannot listen on ${host}: it is not an address of this host`;
    default:
      return `port ${port} of ${host} cannot be used: ${message}`;
  }
}
