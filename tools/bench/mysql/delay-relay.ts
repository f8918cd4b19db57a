/**
 * A TCP relay on loopback that adds about 1 ms to a round trip, for `peer.today.delayed`. It prints its port, and runs
 * until it is stopped.
 * Usage: node tools/bench/mysql/delay-relay.ts PORT MYSQL_PORT
 */

import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** Relaying a request and its response adds the rest of the millisecond. */
const HOLD_MS = 0.85;
/** Nothing is relayed during a sleep, so each is short. */
const SLEEP_MS_MAX = 0.2;
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

/** Oldest first. A MySQL client waits for each response, which bounds the list. */
const held: { readonly dueAt: number; readonly to: Socket; readonly chunk: Buffer }[] = [];

const ports = process.argv.slice(2);
if (ports.length !== 2 || !ports.every((port) => /^\d{1,5}$/.test(port))) {
  console.error(`got "${ports.join(' ')}", allowed: the relay's port and MySQL's port`);
  process.exit(2);
}
const server = createServer({ noDelay: true }, relay).listen(Number(ports[0]), '127.0.0.1', () =>
  console.log((server.address() as AddressInfo).port),
);

function relay(client: Socket): void {
  const mysql = connect({ host: '127.0.0.1', port: Number(ports[1]), noDelay: true });
  client.on('data', (chunk: Buffer) => {
    if (held.push({ dueAt: performance.now() + HOLD_MS, to: mysql, chunk }) === 1) setImmediate(sendDue);
  });
  mysql.pipe(client);
  client.on('error', () => undefined).on('close', () => mysql.destroy());
  mysql.on('error', () => client.destroy());
}

/** Sleeps in native code, because Node's timers count whole milliseconds. */
function sendDue(): void {
  const remainingMs = (held[0]?.dueAt ?? 0) - performance.now();
  if (remainingMs > 0) Atomics.wait(NEVER_NOTIFIED, 0, 0, Math.min(remainingMs, SLEEP_MS_MAX));
  for (let next = held[0]; next !== undefined && next.dueAt <= performance.now(); next = held[0]) {
    held.shift();
    next.to.write(next.chunk);
  }
  if (held.length > 0) setImmediate(sendDue);
}
