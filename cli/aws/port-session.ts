/**
 * Forwards a local port to an internal host, through an SSM session on an instance that has network access to
 * that host.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { withFreePort } from '../../app/box/network/ports.ts';
import { poll, systemClock } from '../../app/platform/concurrency/waiting.ts';
import { HTTPS_PORT } from '../../lib/model/ports.ts';
import { PLUGIN, type SessionTarget, startSession } from './session.ts';

const OPEN_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 200;
/** By default, Session Manager ends a session after 20 idle minutes. */
const KEEP_ALIVE_MS = 240_000;
const OUTPUT_CHARACTERS_MAX = 500;
/**
 * Runs the plugin until its standard input closes, which also happens if this process is killed. The plugin's process
 * group then gets SIGINT, and SIGKILL within five seconds.
 */
const SUPERVISOR = `exec 3<&0
(trap '' INT; read -r line <&3; kill -INT 0; for i in 1 2 3 4 5; do kill -0 $$ && sleep 1; done; kill -KILL 0) >/dev/null 2>&1 &
exec "$0" "$@" </dev/null 3<&-`;

/** The `close` functions of the open sessions. */
const openSessions = new Set<() => Promise<void>>();

function closeSessions(): void {
  for (const close of openSessions) void close();
}

/** A session does not keep the process alive, and ends with it. */
export interface PortSession {
  /** The local end of the tunnel. */
  readonly port: number;
  isOpen(): boolean;
  close(): Promise<void>;
}

interface PortSessionOptions extends SessionTarget {
  readonly host: string;
  /** @default 443 */
  readonly remotePort?: number;
}

/** @throws Error when the session does not open */
export async function openPortSession(options: PortSessionOptions): Promise<PortSession> {
  return withFreePort((port) => forwardPort(port, options));
}

async function forwardPort(
  port: number,
  { host, remotePort = HTTPS_PORT, ...target }: PortSessionOptions,
): Promise<PortSession> {
  const session = await startSession(target, {
    DocumentName: 'AWS-StartPortForwardingSessionToRemoteHost',
    Parameters: { host: [host], portNumber: [String(remotePort)], localPortNumber: [String(port)] },
  });
  const plugin = spawn('/bin/sh', ['-c', SUPERVISOR, PLUGIN, ...session.pluginArguments], {
    env: session.pluginEnvironment,
    // Ctrl-C must not reach the plugin, because a command may still need the session to release its lock.
    detached: true,
  });
  const keepAlive = setInterval(() => acceptsConnections(port), KEEP_ALIVE_MS).unref();
  const close = async () => {
    if (!openSessions.delete(close)) return;
    clearInterval(keepAlive);
    await stopPlugin(plugin);
    await session.terminate();
  };
  openSessions.add(close);
  process.off('beforeExit', closeSessions).on('beforeExit', closeSessions);
  try {
    await waitUntilOpen(plugin, port, target.via);
  } catch (error) {
    await close();
    throw error;
  }
  plugin.unref();
  for (const pipe of plugin.stdio) (pipe as Socket).unref();
  return { port, close, isOpen: () => openSessions.has(close) && isRunning(plugin) };
}

/** @throws Error with the session's output if it exits or times out. */
async function waitUntilOpen(plugin: ChildProcess, port: number, instanceRole: string): Promise<void> {
  let pluginOutput = '';
  for (const stream of [plugin.stdout, plugin.stderr]) {
    stream?.setEncoding('utf8').on('data', (text: string) => {
      pluginOutput = (pluginOutput + text).slice(-OUTPUT_CHARACTERS_MAX);
    });
  }
  await once(plugin, 'spawn');
  const isOpen = await poll(
    { clock: systemClock, timeoutMs: OPEN_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS },
    () => acceptsConnections(port),
    (accepts) => accepts || !isRunning(plugin),
  );
  if (!isOpen) throw new Error(`cannot open an SSM session through a ${instanceRole}: ${pluginOutput.trim()}`);
}

function acceptsConnections(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    const finish = (isOpen: boolean) => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once('connect', () => finish(true)).once('error', () => finish(false));
  });
}

function isRunning({ pid, exitCode, signalCode }: ChildProcess): boolean {
  return pid !== undefined && exitCode === null && signalCode === null;
}

async function stopPlugin(plugin: ChildProcess): Promise<void> {
  if (!isRunning(plugin)) return;
  plugin.ref();
  plugin.stdin?.destroy();
  await once(plugin, 'exit');
}
