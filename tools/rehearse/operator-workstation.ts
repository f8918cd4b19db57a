/**
 * Emulates an operator's workstation in a rehearsal (the local emulation of AWS). The workstation is outside the VPCs,
 * and has AWS credentials and SSM port forwarding.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { sandboxEnvironment } from './sandbox-environment.ts';
import { type Destination, forwardThroughInstance } from './session/port-forwarding.ts';
import type { EmulatedAccount, Machines } from './world.ts';

const COMMAND = join(import.meta.dirname, '../../bin/picl-idp.cjs');
/** Contains the fake Session Manager plugin, which the AWS CLI and `picl-idp` invoke. */
const PLUGIN_FOLDER = join(import.meta.dirname, 'session');
/** The number of trailing output lines to include in an error. */
const LINES_KEPT = 20;

/** A port forwarding destination, and the role of the instance to forward through. */
interface TunnelTarget extends Destination {
  readonly role: string;
}

export interface OperatorWorkstation {
  /** Environment variables that make the AWS SDK and other clients use and trust the rehearsal. */
  readonly environment: Readonly<Record<string, string>>;
  /**
   * Forwards a local port through an instance, for as long as that instance runs.
   * @returns the local HOST:PORT.
   * @throws Error if no instance with the role is running.
   */
  session(tunnel: TunnelTarget): Promise<string>;
  /**
   * Runs `picl-idp` as an operator would.
   * @param region sets AWS_REGION, for commands that read secrets by name.
   * @throws Error with the last lines of output if the command fails.
   */
  picl(parameters: readonly string[], onLine: (line: string) => void, region?: string): Promise<void>;
  close(): Promise<void>;
}

/** @param authorityFile the CA bundle that programs in the sandbox trust. */
export function openOperatorWorkstation(
  { account }: Pick<EmulatedAccount, 'account'>,
  { machines, authorityFile }: { readonly machines: Pick<Machines, 'running'>; readonly authorityFile: string },
): OperatorWorkstation {
  const environment = {
    PATH: [PLUGIN_FOLDER, dirname(process.execPath), process.env['PATH']].join(delimiter),
    AWS_ACCESS_KEY_ID: 'operator',
    AWS_SECRET_ACCESS_KEY: account,
    AWS_EC2_METADATA_DISABLED: 'true',
    NODE_EXTRA_CA_CERTS: authorityFile,
    SSL_CERT_FILE: authorityFile,
    CURL_CA_BUNDLE: authorityFile,
    AWS_CA_BUNDLE: authorityFile,
  };
  const tunnels: ChildProcess[] = [];
  return {
    environment,
    session: async ({ role, ...destination }) => {
      const machine = machines.running.find((one) => one.role === role && one.pid !== undefined);
      if (machine === undefined) throw new Error(`no ${role} instance is running to forward the session through`);
      const server = createServer().listen(0, '127.0.0.1');
      await once(server, 'listening');
      const { port: localPort } = server.address() as AddressInfo;
      tunnels.push(forwardThroughInstance(machine.name, server, destination));
      return `127.0.0.1:${localPort}`;
    },
    picl: (parameters, onLine, region) => {
      const ofRegion = region === undefined ? {} : { AWS_REGION: region };
      return run(parameters, { ...sandboxEnvironment(process.env), ...environment, ...ofRegion }, onLine);
    },
    close: async () => {
      for (const tunnel of tunnels) tunnel.kill();
    },
  };
}

async function run(
  parameters: readonly string[],
  environment: NodeJS.ProcessEnv,
  onLine: (line: string) => void,
): Promise<void> {
  const child = spawn(process.execPath, [COMMAND, ...parameters], {
    env: environment,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const last: string[] = [];
  for (const stream of [child.stdout, child.stderr]) {
    createInterface({ input: stream }).on('line', (line) => {
      last.push(line);
      if (last.length > LINES_KEPT) last.shift();
      onLine(line);
    });
  }
  const code = await waitForExit(child);
  if (code !== 0) throw new Error(`picl-idp ${parameters.join(' ')} exited with ${code}:\n${last.join('\n')}`);
}

async function waitForExit(child: ChildProcess): Promise<number> {
  const [code] = await once(child, 'close');
  return Number(code ?? 1);
}
