/**
 * Emulates an operator's workstation in a rehearsal (the local emulation of AWS). The workstation is outside the VPCs,
 * and has AWS credentials and SSM port forwarding.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { ADMINISTRATOR_KEY, OPERATOR_KEY } from './aws/operator.ts';
import { sandboxEnvironment } from './sandbox-environment.ts';
import { type Destination, forwardThroughInstance } from './session/port-forwarding.ts';
import type { EmulatedAccount, InstanceManager } from './types.ts';

const ROOT = join(import.meta.dirname, '../..');
const PROGRAMS = { 'picl-idp': 'bin/picl-idp.cjs', cdk: 'node_modules/aws-cdk/bin/cdk' };
/** Contains the fake Session Manager plugin, which the AWS CLI and `picl-idp` invoke. */
const PLUGIN_FOLDER = join(import.meta.dirname, 'session');
/** The number of trailing output lines to include in an error. */
const ERROR_TAIL_LINES = 20;

/** A port forwarding destination, and the service role (such as `tokenserver`) of the instance to forward through. */
interface TunnelTarget extends Destination {
  readonly role: string;
  /** @default any region */
  readonly region?: string;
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
  runCli(parameters: readonly string[], onLine: (line: string) => void, region?: string): Promise<void>;
  /**
   * Like `runCli`, with an administrator's credentials instead of the operator policy.
   * @param checkout the absolute path of another checkout, whose command then runs there.
   */
  runCliAsAdministrator(
    parameters: readonly string[],
    onLine: (line: string) => void,
    checkout?: string,
  ): Promise<void>;
  /** Like `runCli`, for the CDK CLI. */
  runCdk(parameters: readonly string[], onLine: (line: string) => void): Promise<void>;
  close(): Promise<void>;
}

/** @param caBundleFile the CA bundle that programs inside the rehearsal trust. */
export function openOperatorWorkstation(
  { account }: Pick<EmulatedAccount, 'account'>,
  { instances, caBundleFile }: { readonly instances: Pick<InstanceManager, 'running'>; readonly caBundleFile: string },
): OperatorWorkstation {
  const environment = {
    PATH: [PLUGIN_FOLDER, dirname(process.execPath), process.env['PATH']].join(delimiter),
    AWS_ACCESS_KEY_ID: OPERATOR_KEY,
    AWS_SECRET_ACCESS_KEY: account,
    AWS_EC2_METADATA_DISABLED: 'true',
    NODE_EXTRA_CA_CERTS: caBundleFile,
    SSL_CERT_FILE: caBundleFile,
    CURL_CA_BUNDLE: caBundleFile,
    AWS_CA_BUNDLE: caBundleFile,
    // The CDK CLI caches the account of each access key here. The sandbox has its own /run.
    CDK_HOME: '/run/cdk',
    CDK_DISABLE_CLI_TELEMETRY: 'true',
    CDK_DISABLE_VERSION_CHECK: 'true',
  };
  const tunnels: ChildProcess[] = [];
  return {
    environment,
    session: async ({ role, region, ...destination }) => {
      const instance = instances.running.find(
        (candidate) =>
          candidate.role === role && candidate.region === (region ?? candidate.region) && candidate.pid !== undefined,
      );
      if (instance === undefined) throw new Error(`no ${role} instance is running to forward the session through`);
      const server = createServer().listen(0, '127.0.0.1');
      await once(server, 'listening');
      const { port: localPort } = server.address() as AddressInfo;
      tunnels.push(forwardThroughInstance(instance.name, server, destination));
      return `127.0.0.1:${localPort}`;
    },
    runCli: (parameters, onLine, region) => {
      const regionVariable = region === undefined ? {} : { AWS_REGION: region };
      return run(
        'picl-idp',
        parameters,
        { ...sandboxEnvironment(process.env), ...environment, ...regionVariable },
        onLine,
      );
    },
    runCliAsAdministrator: (parameters, onLine, checkout) => {
      const credentials = { AWS_ACCESS_KEY_ID: ADMINISTRATOR_KEY };
      return run(
        'picl-idp',
        parameters,
        { ...sandboxEnvironment(process.env), ...environment, ...credentials },
        onLine,
        checkout,
      );
    },
    runCdk: (parameters, onLine) =>
      run('cdk', parameters, { ...sandboxEnvironment(process.env), ...environment }, onLine),
    close: async () => {
      for (const tunnel of tunnels) tunnel.kill();
    },
  };
}

async function run(
  program: keyof typeof PROGRAMS,
  parameters: readonly string[],
  environment: NodeJS.ProcessEnv,
  onLine: (line: string) => void,
  checkout?: string,
): Promise<void> {
  const child = spawn(process.execPath, [join(checkout ?? ROOT, PROGRAMS[program]), ...parameters], {
    cwd: checkout,
    env: environment,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const lastLines: string[] = [];
  for (const stream of [child.stdout, child.stderr]) {
    createInterface({ input: stream }).on('line', (line) => {
      lastLines.push(line);
      if (lastLines.length > ERROR_TAIL_LINES) lastLines.shift();
      onLine(line);
    });
  }
  const code = await waitForExit(child);
  if (code !== 0) throw new Error(`${program} ${parameters.join(' ')} exited with ${code}:\n${lastLines.join('\n')}`);
}

async function waitForExit(child: ChildProcess): Promise<number> {
  const [code] = await once(child, 'close');
  return Number(code ?? 1);
}
