/** Keeps an operator's SSM port forward from timing out, and waits for it to be reopened if it closes during a command. */

import { connect } from 'node:net';
import type { Clock } from '../../../app/cassandra/admin/gate.ts';
import type { Endpoint } from '../../../app/cli/options.ts';

/** Session Manager ends a session after 20 idle minutes by default, and commands send no CQL while instances boot. */
const KEEP_ALIVE_MS = 60_000;
/** Time for the operator to notice the message and to forward the port again. */
const REOPEN_MS_MAX = 30 * 60_000;
const PROBE_MS_MAX = 5000;
const POLL_MS = 1000;

interface PortForwardDeps {
  readonly clock: Clock;
  readonly warn: (message: string) => void;
  /** @default a minute */
  readonly keepAliveMs?: number;
  /** Stops the keep-alive. @default - it runs until the process exits */
  readonly signal?: AbortSignal;
}

/**
 * Connects to the port once a minute, which counts as activity of the session. The timer does not keep the process alive.
 * @returns a function to call before connecting. If the port was open earlier and is closed now, it waits for the port. It never rejects: the connection
 * that follows reports a port that is still closed.
 */
export async function watchPortForward(
  endpoint: Endpoint,
  { clock, warn, keepAliveMs = KEEP_ALIVE_MS, signal }: PortForwardDeps,
): Promise<() => Promise<void>> {
  let wasOpen = false;
  const probe = async () => {
    const isOpen = await accepts(endpoint);
    wasOpen ||= isOpen;
    return isOpen;
  };
  const waitUntilOpen = async () => {
    if ((await probe()) || !wasOpen) return;
    warn(
      `the port forward at ${endpoint.host}:${endpoint.port} has closed: start it again (docs/ring-operation.md), and this command continues; waiting up to ${REOPEN_MS_MAX / 60_000} minutes`,
    );
    const deadline = clock.now() + REOPEN_MS_MAX;
    while (clock.now() < deadline) {
      await clock.sleep(POLL_MS);
      if (await probe()) return;
    }
    // Retries and cleanup after this failure must not wait again.
    wasOpen = false;
  };
  await probe();
  const keepAlive = setInterval(probe, keepAliveMs).unref();
  signal?.addEventListener('abort', () => clearInterval(keepAlive));
  let waiting: Promise<void> | undefined;
  return () => {
    waiting ??= waitUntilOpen().finally(() => {
      waiting = undefined;
    });
    return waiting;
  };
}

function accepts({ host, port }: Endpoint): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROBE_MS_MAX });
    const end = (isOpen: boolean) => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false)).once('timeout', () => end(false));
  });
}
