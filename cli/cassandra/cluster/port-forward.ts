/** Keeps an operator's SSM port forward from timing out, and waits for it to be reopened if it closes during a command. */

import { connect } from 'node:net';
import type { Endpoint } from '../../../app/cli/options.ts';
import { type Clock, poll } from '../../../app/platform/concurrency/waiting.ts';

/**
 * Interval between keep-alive connections. By default, Session Manager closes a session after 20 idle minutes, and
 * commands send no CQL while instances boot.
 */
const KEEP_ALIVE_MS = 60_000;
/** How long to wait for the operator to notice the warning and restart the port forward. */
const REOPEN_TIMEOUT_MS = 30 * 60_000;
const PROBE_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 1000;

interface PortForwardDeps {
  readonly clock: Clock;
  readonly warn: (message: string) => void;
  /** @default a minute */
  readonly keepAliveMs?: number;
  /** Stops the keep-alive. @default - it runs until the process exits */
  readonly signal?: AbortSignal;
}

/**
 * Connects to the port once a minute, so that the SSM session is not idle. The timer does not keep the process alive.
 * @returns a function to await before each CQL connection. If the port was open earlier and is now closed, the function
 * waits for it to reopen. The function never rejects: if the port stays closed, the CQL connection reports the error.
 */
export async function watchPortForward(
  endpoint: Endpoint,
  { clock, warn, keepAliveMs = KEEP_ALIVE_MS, signal }: PortForwardDeps,
): Promise<() => Promise<void>> {
  let wasOpen = false;
  const probe = async () => {
    const isOpen = await isPortOpen(endpoint);
    wasOpen ||= isOpen;
    return isOpen;
  };
  const waitUntilOpen = async () => {
    if ((await probe()) || !wasOpen) return;
    warn(
      `the port forward at ${endpoint.host}:${endpoint.port} has closed: start it again, and this command continues; waiting up to ${REOPEN_TIMEOUT_MS / 60_000} minutes`,
    );
    // If the port stays closed, retries and cleanup must not wait again.
    wasOpen = await poll({ clock, timeoutMs: REOPEN_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS }, probe, Boolean);
  };
  await probe();
  const keepAlive = setInterval(probe, keepAliveMs).unref();
  signal?.addEventListener('abort', () => clearInterval(keepAlive));
  let pendingWait: Promise<void> | undefined;
  return () => {
    pendingWait ??= waitUntilOpen().finally(() => {
      pendingWait = undefined;
    });
    return pendingWait;
  };
}

function isPortOpen({ host, port }: Endpoint): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROBE_TIMEOUT_MS });
    const finish = (isOpen: boolean) => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once('connect', () => finish(true));
    socket.once('error', () => finish(false)).once('timeout', () => finish(false));
  });
}
