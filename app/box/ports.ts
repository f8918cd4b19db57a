/** Finds free ports for processes that must know each other's ports before any of them runs. */

import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { LOOPBACK } from './listening.ts';

/** How long to wait for a busy port. The child processes of a killed box take a moment to exit. */
const TAKEN_MS_MAX = 2000;
const TRY_EVERY_MS = 50;
const PORTS_END = 65_536;

/** A requested port is not free. */
export class PortTaken extends Error {
  override readonly name = 'PortTaken';
}

/** An exact port, 0 for any free port, the first free port starting at `from`, or an optional port (`ifFree`). */
export type RequestedPort = number | { readonly from: number } | { readonly ifFree: number };

const NEXT_PORTS_MAX = 50;
/** Below the ephemeral range, from which the kernel could give a port to another socket before our process binds it. */
const FREE_PORTS_START = 20_000;
const FREE_PORTS_END = 28_000;
/** Longer than a process takes to start. */
const RESERVED_MS = 120_000;

/**
 * Finds a free port for each request. The result is 0 for an undefined request or a busy optional port. Ports stay
 * bound until all are found, so none is returned twice.
 * @param hosts the address to bind for each port; defaults to loopback.
 * @throws PortTaken
 */
export async function findPorts<Name extends string>(
  wishes: Readonly<Record<Name, RequestedPort | undefined>>,
  hosts?: Readonly<Partial<Record<Name, string>>>,
): Promise<Record<Name, number>> {
  const held: Server[] = [];
  try {
    const found: [string, number][] = [];
    for (const [name, wish] of Object.entries<RequestedPort | undefined>(wishes)) {
      const host = hosts?.[name as Name] ?? LOOPBACK;
      const server = await holdWish(wish, host);
      if (server !== undefined) held.push(server);
      const address = server?.address();
      found.push([name, typeof address === 'object' ? (address?.port ?? 0) : 0]);
    }
    return Object.fromEntries(found) as Record<Name, number>;
  } finally {
    await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

async function holdWish(wish: RequestedPort | undefined, host: string): Promise<Server | undefined> {
  if (wish === undefined) return undefined;
  if (wish === 0) return holdAny(host);
  if (typeof wish === 'number') return holdInTime(wish, host);
  return 'from' in wish ? holdNext(wish.from, host) : holdInTime(wish.ifFree, host).catch(() => undefined);
}

async function holdNext(from: number, host: string): Promise<Server> {
  for (let port = from; port < from + NEXT_PORTS_MAX && port < PORTS_END; port += 1) {
    const held = await hold(port, host).catch(() => undefined);
    if (held !== undefined) return held;
  }
  return holdAny(host);
}

async function holdAny(host: string): Promise<Server> {
  for (let tries = 0; tries < NEXT_PORTS_MAX; tries += 1) {
    const port = randomInt(FREE_PORTS_START, FREE_PORTS_END);
    const held = (await reserve(port)) ? await hold(port, host).catch(() => undefined) : undefined;
    if (held !== undefined) return held;
  }
  // Let the kernel choose. This also surfaces the error if the address cannot be bound at all.
  return hold(0, host);
}

/**
 * Keeps other callers of `findPorts` from choosing the port before it is bound. The lock is an abstract socket, which only Linux has.
 * @returns false if another caller has reserved the port
 */
function reserve(port: number): Promise<boolean> {
  if (process.platform !== 'linux') return Promise.resolve(true);
  return new Promise((resolve) => {
    const lock = createServer((socket) => socket.destroy()).unref();
    lock.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EADDRINUSE'));
    lock.listen({ path: `\0picl-idp-port-${port}`, exclusive: true }, () => {
      setTimeout(() => lock.close(), RESERVED_MS).unref();
      resolve(true);
    });
  });
}

async function holdInTime(port: number, host: string): Promise<Server> {
  const deadline = Date.now() + TAKEN_MS_MAX;
  for (;;) {
    try {
      return await hold(port, host);
    } catch (error) {
      const { code } = (error as PortTaken).cause as NodeJS.ErrnoException;
      if (code !== 'EADDRINUSE' || Date.now() > deadline) throw error;
      await wait(TRY_EVERY_MS);
    }
  }
}

function hold(port: number, host: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (cause) => reject(new PortTaken(whyNot(cause, { port, host }), { cause })));
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}

function whyNot({ code, message }: NodeJS.ErrnoException, { port, host }: { port: number; host: string }): string {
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
