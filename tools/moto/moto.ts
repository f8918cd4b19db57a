/** Runs moto, a mock of the AWS APIs, as a child process for tests, `npm run trial` and `npm run rehearse`. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import * as z from 'zod';
import { installEnvironment } from '../test-environment.ts';

// A hand-written stub would only confirm our own assumptions about AWS. Moto parses real SDK requests, keeps state
// between calls, rejects invalid requests, and is checked against AWS by many users. Its gaps are documented in the
// tests that they affect.
const MOTO_VERSION = '5.2.7';

/** Timeout of the first start, which installs moto from PyPI. Use it as the `beforeAll` timeout. */
export const MOTO_START_TIMEOUT_MS = 300_000;

const ACCOUNT_ID = '123456789012';
const OUTPUT_CHARACTERS_MAX = 4_000;

/** Environment variables for the AWS SDK, which treats an empty value as unset. */
interface MotoEnvironment extends Readonly<Record<string, string>> {
  readonly AWS_ENDPOINT_URL: string;
  readonly AWS_ACCESS_KEY_ID: string;
  readonly AWS_SECRET_ACCESS_KEY: string;
  readonly AWS_SESSION_TOKEN: string;
  readonly AWS_PROFILE: string;
  readonly AWS_EC2_METADATA_DISABLED: string;
}

/** An AWS API call, using botocore's service and operation names, such as `ec2` and `CreateVpc`. */
export interface MotoCall {
  readonly service: string;
  readonly region: string;
  readonly operation: string;
  readonly parameters: object;
  /** Only validates the parameters against the service model. Use it for operations that moto does not implement. */
  readonly checkOnly?: boolean;
  /** The ID to assign to the hosted zone that the call creates. */
  readonly zoneId?: string;
  /** The ID to assign to the AMI that the call registers. */
  readonly imageId?: string;
}

/** An AWS error response. `name` holds the error code. */
export class MotoRefused extends Error {}

export interface Moto {
  readonly url: string;
  /**
   * Calls any AWS API without a service-specific client.
   * @throws MotoRefused
   */
  call(call: MotoCall): Promise<unknown>;
  /** Environment variables that point the AWS SDK at this server only. The caller sets the region. */
  readonly environment: MotoEnvironment;
  stop(): Promise<void>;
}

interface MotoOptions {
  /** The 12-digit account ID. Defaults to MOTO_ACCOUNT_ID, or else 123456789012. */
  readonly accountId?: string;
  /** Whether to load the AWS managed policies, which takes about a second. */
  readonly managedPolicies?: boolean;
}

/** Installs moto if necessary, so that it can be started later without network access. */
export async function installMoto(): Promise<void> {
  await (await startMoto()).stop();
}

/**
 * Starts moto on a free port of 127.0.0.1. The account contains only each region's default VPC.
 * Moto exits when its stdin closes, so it never outlives this process.
 * @throws Error with moto's output if python3 is missing or cannot create a virtual environment.
 */
export async function startMoto({ accountId, managedPolicies = false }: MotoOptions = {}): Promise<Moto> {
  const venvDirectory = join(process.cwd(), '.cache', `moto-${MOTO_VERSION}`);
  const child = spawn('python3', [join(process.cwd(), 'tools/moto/server.py'), venvDirectory, MOTO_VERSION], {
    env: {
      ...withoutAwsSettings(installEnvironment()),
      MOTO_ACCOUNT_ID: accountId ?? process.env['MOTO_ACCOUNT_ID'] ?? ACCOUNT_ID,
      MOTO_IAM_LOAD_MANAGED_POLICIES: String(managedPolicies),
    },
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  if (child.stdout === null) throw new TypeError('moto needs a pipe for its standard output');
  const stdoutLines = createInterface({ input: child.stdout });
  const url = `http://127.0.0.1:${await waitForPort(child, stdoutLines)}`;
  return {
    url,
    call: createCaller(child, stdoutLines),
    environment: {
      AWS_ENDPOINT_URL: url,
      AWS_ACCESS_KEY_ID: 'moto',
      AWS_SECRET_ACCESS_KEY: 'moto',
      AWS_SESSION_TOKEN: '',
      AWS_PROFILE: '',
      AWS_EC2_METADATA_DISABLED: 'true',
    },
    stop: async () => {
      if (hasExited(child)) return;
      child.kill('SIGKILL');
      await once(child, 'close');
    },
  };
}

/**
 * Removes the user's AWS configuration. Moto calls itself through an AWS client, which a profile or endpoint setting
 * would redirect.
 */
export function withoutAwsSettings(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const nonAwsVariables = Object.entries(environment).filter(([name]) => !name.startsWith('AWS_'));
  return { ...Object.fromEntries(nonAwsVariables), AWS_CONFIG_FILE: devNull, AWS_SHARED_CREDENTIALS_FILE: devNull };
}

/**
 * One line from `serve.py`, which `server.py` starts: the call's ID, and either the API result (`answer`) or an AWS
 * error (`fault`).
 */
const responseSchema = z.object({
  id: z.number(),
  answer: z.unknown().optional(),
  fault: z.object({ code: z.string(), message: z.string() }).optional(),
});

/** Returns the `call` function. Calls may be concurrent, but moto processes them sequentially. */
function createCaller(child: ChildProcess, stdoutLines: Interface): Moto['call'] {
  const pendingCalls = new Map<number, PromiseWithResolvers<unknown>>();
  let lastCallId = 0;
  stdoutLines.on('line', (line) => {
    const { id, answer: result, fault: error } = responseSchema.parse(JSON.parse(line));
    const pendingCall = pendingCalls.get(id);
    pendingCalls.delete(id);
    if (error === undefined) pendingCall?.resolve(result);
    else pendingCall?.reject(Object.assign(new MotoRefused(error.message), { name: error.code }));
  });
  child.once('close', () => {
    for (const pendingCall of pendingCalls.values()) pendingCall.reject(new Error('moto exited before responding'));
  });
  return (call) => {
    if (hasExited(child)) return Promise.reject(new Error('moto has exited'));
    const pendingCall = Promise.withResolvers<unknown>();
    lastCallId += 1;
    pendingCalls.set(lastCallId, pendingCall);
    child.stdin?.write(`${JSON.stringify({ id: lastCallId, ...call })}\n`);
    return pendingCall.promise;
  };
}

function hasExited({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

async function waitForPort(child: ChildProcess, stdoutLines: Interface): Promise<number> {
  let stderrTail = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    stderrTail = (stderrTail + chunk).slice(-OUTPUT_CHARACTERS_MAX);
    // Forward installation progress only.
    if (/^moto-.*: making/.test(String(chunk))) process.stderr.write(chunk);
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), MOTO_START_TIMEOUT_MS);
  try {
    return await new Promise<number>((resolve, reject) => {
      stdoutLines.once('line', (line) => resolve(Number(line)));
      child.once('error', (error) => reject(new Error(startErrorMessage(error.message), { cause: error })));
      child.once('close', () => reject(new Error(startErrorMessage(stderrTail))));
    });
  } finally {
    clearTimeout(timer);
  }
}

function startErrorMessage(stderrTail: string): string {
  const requirements =
    'it needs python3 >= 3.10 with venv (tools/install-test-packages.sh) and PyPI on its first start';
  return `moto ${MOTO_VERSION} did not start: ${requirements}. Output:\n${stderrTail}`;
}
