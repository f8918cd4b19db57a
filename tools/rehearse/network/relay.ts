/**
 * Emulates a VPC peering connection for `npm run rehearse`. A child process relays packets, with a delay, between two
 * TUN devices, one in each region's router.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const RELAY_SCRIPT = fileURLToPath(new URL('relay.py', import.meta.url));
const START_TIMEOUT_MS = 10_000;
/** Uses real-time scheduling, because the delay would otherwise grow by a quarter on a busy host. */
const REALTIME = ['chrt', '--fifo', '10'] as const;

export interface Relay {
  /** The device names, in the order of the peering's regions. The devices start in the sandbox's namespace. */
  readonly devices: readonly [string, string];
  /** Sets the one-way latency. */
  delay(delayMs: number): void;
  close(): Promise<void>;
}

/** @throws Error if the devices cannot be created. */
export async function startRelay(devices: readonly [string, string], initialDelayMs: number): Promise<Relay> {
  const commandLine = [...REALTIME, 'python3', RELAY_SCRIPT, ...devices] as const;
  const [command, ...parameters] = commandLine;
  // The relay exits when its stdin closes, so it never outlives this process.
  const child = spawn(command, parameters, { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const lines = createInterface(child.stdout);
  const isReady = await Promise.race([
    once(lines, 'line', { signal: AbortSignal.timeout(START_TIMEOUT_MS) }).then(() => true),
    exited.then(() => false),
  ]);
  if (!isReady) throw new Error(`the relay between ${devices.join(' and ')} did not start`);
  const delay = (delayMs: number) => void child.stdin.write(`${delayMs}\n`);
  delay(initialDelayMs);
  return {
    devices,
    delay,
    close: async () => {
      child.stdin.end();
      await exited;
    },
  };
}
