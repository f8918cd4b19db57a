/**
 * Forwards a local port to an internal host, through an SSM session on an instance that has network access to
 * that host.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { findPorts } from '../app/box/ports.ts';
import { timeoutOptions, wrapAwsError } from '../app/cli/aws.ts';
import { HTTPS_PORT } from '../lib/ports.ts';

const OPEN_TIMEOUT_MS = 60_000;
const POLL_MS = 200;
const EXIT_TIMEOUT_MS = 5000;
const OUTPUT_CHARACTERS_MAX = 500;
/** AWS's Session Manager plugin, which the AWS CLI also uses. */
const PLUGIN = 'session-manager-plugin';
/** The plugin reads the session token from this variable, which keeps it out of process listings. */
const TOKEN_VARIABLE = 'AWS_SSM_START_SESSION_RESPONSE';

export interface PortSession {
  /** The local end of the tunnel. */
  readonly port: number;
  close(): Promise<void>;
}

interface PortSessionOptions {
  readonly region: string;
  readonly instanceId: string;
  /** The instance's role, for error messages. */
  readonly via: string;
  readonly host: string;
  /** @default 443 */
  readonly remotePort?: number;
}

/** @throws Error when the session does not open */
export async function openPortSession({
  region,
  instanceId,
  via: instanceRole,
  host,
  remotePort = HTTPS_PORT,
}: PortSessionOptions): Promise<PortSession> {
  // Pick a free local port.
  const { near: port } = await findPorts({ near: 0 });
  const { default: sdk } = await import('@aws-sdk/client-ssm');
  const client = new sdk.SSMClient({ region });
  const request = {
    Target: instanceId,
    DocumentName: 'AWS-StartPortForwardingSessionToRemoteHost',
    Parameters: {
      host: [host],
      portNumber: [String(remotePort)],
      localPortNumber: [String(port)],
    },
  };
  const { SessionId, TokenValue, StreamUrl } = await client
    .send(new sdk.StartSessionCommand(request), timeoutOptions())
    .catch((cause: unknown) => {
      throw wrapAwsError(`no session opens on the ${instanceRole} ${instanceId}`, cause);
    });
  const { AWS_PROFILE: profile = '' } = process.env;
  const plugin = spawn(
    PLUGIN,
    [TOKEN_VARIABLE, region, 'StartSession', profile, JSON.stringify(request), `https://ssm.${region}.amazonaws.com`],
    {
      env: { ...process.env, [TOKEN_VARIABLE]: JSON.stringify({ SessionId, TokenValue, StreamUrl }) },
      stdio: ['ignore', 'pipe', 'pipe'],
    },
  );
  const close = async () => {
    await stopPlugin(plugin);
    // A failure is ignored, because AWS terminates an abandoned session after its idle timeout.
    await client.send(new sdk.TerminateSessionCommand({ SessionId }), timeoutOptions()).catch(() => undefined);
    client.destroy();
  };
  try {
    await waitUntilOpen(plugin, port, instanceRole);
  } catch (error) {
    await close();
    throw error;
  }
  return { port, close };
}

/** @throws Error with the session's output if it exits or times out. */
async function waitUntilOpen(plugin: ChildProcess, port: number, instanceRole: string): Promise<void> {
  let pluginOutput = '';
  for (const stream of [plugin.stdout, plugin.stderr]) {
    stream?.setEncoding('utf8').on('data', (text: string) => {
      pluginOutput = (pluginOutput + text).slice(-OUTPUT_CHARACTERS_MAX);
    });
  }
  const spawnFailure = once(plugin, 'error').then(([cause]) => {
    throw new Error(`${PLUGIN} must be installed (the Session Manager plugin for the AWS CLI)`, { cause });
  });
  // Prevents an unhandled rejection if the plugin fails while nothing awaits this promise.
  spawnFailure.catch(() => undefined);
  const deadline = Date.now() + OPEN_TIMEOUT_MS;
  while (!(await acceptsConnections(port))) {
    if (plugin.exitCode !== null || Date.now() > deadline) {
      throw new Error(`cannot open an SSM session through a ${instanceRole}: ${pluginOutput.trim()}`);
    }
    await Promise.race([wait(POLL_MS), spawnFailure]);
  }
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

async function stopPlugin(plugin: ChildProcess): Promise<void> {
  if (plugin.pid === undefined || plugin.exitCode !== null || plugin.signalCode !== null) return;
  const exited = once(plugin, 'exit');
  plugin.kill('SIGINT');
  const timer = setTimeout(() => plugin.kill('SIGKILL'), EXIT_TIMEOUT_MS);
  await exited;
  clearTimeout(timer);
}
