/** Moto, a model of AWS's APIs, as a server of its own process: for tests of what calls AWS, and for a deploy on trial. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import * as z from 'zod';

// Why moto and not a stub of ours: a stub answers as its writer believes that AWS does, so a test against it holds our
// belief to itself. Moto parses the SDK's real requests, keeps state between calls, refuses what AWS refuses, and is
// held to AWS by many others. It is a model all the same: what it lacks is said where a test meets it.
const MOTO_VERSION = '5.2.5';

/** How long a first start may take, which installs moto from PyPI. For the time limit of the `beforeAll` that starts it. */
export const MOTO_START_MS_MAX = 300_000;

const ACCOUNT_ID = '123456789012';
const OUTPUT_CHARACTERS_MAX = 4_000;

/** A setting of the AWS SDK that is empty is one that is not set. */
interface MotoEnvironment extends Readonly<Record<string, string>> {
  readonly AWS_ENDPOINT_URL: string;
  readonly AWS_ACCESS_KEY_ID: string;
  readonly AWS_SECRET_ACCESS_KEY: string;
  readonly AWS_SESSION_TOKEN: string;
  readonly AWS_PROFILE: string;
  readonly AWS_EC2_METADATA_DISABLED: string;
}

/** A call of an API of AWS, by the names that botocore has for the service and its operation: `ec2`, `CreateVpc`. */
export interface MotoCall {
  readonly service: string;
  readonly region: string;
  readonly operation: string;
  readonly parameters: object;
  /** Parameters are held to the model of the service, and nothing is called: for what moto lacks. */
  readonly checkOnly?: boolean;
  /** The id of the hosted zone that the call makes. */
  readonly zoneId?: string;
}

/** What AWS would answer with an error. The name is its code. */
export class MotoRefused extends Error {}

export interface Moto {
  readonly url: string;
  /** Calls any API, without a client of its own for each. @throws MotoRefused */
  call(call: MotoCall): Promise<unknown>;
  /** What leads a process, or a client, of the AWS SDK here and nowhere else. The region is for the caller to name. */
  readonly environment: MotoEnvironment;
  stop(): Promise<void>;
}

interface MotoOptions {
  /** Twelve digits; what MOTO_ACCOUNT_ID says when not given, else 123456789012. */
  readonly accountId?: string;
  /** Whether AWS's own policies are there, which take moto a second. */
  readonly managedPolicies?: boolean;
}

/** Installs moto unless it is there, for whoever starts it where no package can be fetched. */
export async function fetchMoto(): Promise<void> {
  await (await startMoto()).stop();
}

/**
 * Starts moto on a free port of 127.0.0.1, with nothing in it but each region's default network.
 * It ends with this process, however this process ends: it reads its standard input, and stops when that closes.
 * @throws Error with what it printed, when python3 is missing or cannot make a virtual environment.
 */
export async function startMoto({ accountId, managedPolicies = false }: MotoOptions = {}): Promise<Moto> {
  const folder = join(process.cwd(), '.cache', `moto-${MOTO_VERSION}`);
  const child = spawn('python3', [join(process.cwd(), 'tools/moto/server.py'), folder, MOTO_VERSION], {
    env: {
      ...withoutAwsSettings(process.env),
      MOTO_ACCOUNT_ID: accountId ?? process.env['MOTO_ACCOUNT_ID'] ?? ACCOUNT_ID,
      MOTO_IAM_LOAD_MANAGED_POLICIES: String(managedPolicies),
    },
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  if (child.stdout === null) throw new TypeError('moto needs a pipe for its standard output');
  const lines = createInterface({ input: child.stdout });
  const url = `http://127.0.0.1:${await portOf(child, lines)}`;
  return {
    url,
    call: callerOf(child, lines),
    environment: {
      AWS_ENDPOINT_URL: url,
      AWS_ACCESS_KEY_ID: 'moto',
      AWS_SECRET_ACCESS_KEY: 'moto',
      AWS_SESSION_TOKEN: '',
      AWS_PROFILE: '',
      AWS_EC2_METADATA_DISABLED: 'true',
    },
    stop: async () => {
      if (hasEnded(child)) return;
      child.kill('SIGKILL');
      await once(child, 'close');
    },
  };
}

/** Moto calls itself as a client of AWS would, and a profile or an endpoint of whoever starts it would lead elsewhere. */
export function withoutAwsSettings(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const others = Object.entries(environment).filter(([name]) => !name.startsWith('AWS_'));
  return { ...Object.fromEntries(others), AWS_CONFIG_FILE: devNull, AWS_SHARED_CREDENTIALS_FILE: devNull };
}

const answerSchema = z.object({
  id: z.number(),
  answer: z.unknown().optional(),
  fault: z.object({ code: z.string(), message: z.string() }).optional(),
});

/** Any number of calls may wait at once; moto answers one after the other. */
function callerOf(child: ChildProcess, lines: Interface): Moto['call'] {
  const waiting = new Map<number, PromiseWithResolvers<unknown>>();
  let calls = 0;
  lines.on('line', (line) => {
    const { id, answer, fault } = answerSchema.parse(JSON.parse(line));
    const caller = waiting.get(id);
    waiting.delete(id);
    if (fault === undefined) caller?.resolve(answer);
    else caller?.reject(Object.assign(new MotoRefused(fault.message), { name: fault.code }));
  });
  child.once('close', () => {
    for (const caller of waiting.values()) caller.reject(new Error('moto ended before it answered'));
  });
  return (call) => {
    if (hasEnded(child)) return Promise.reject(new Error('moto has ended'));
    const caller = Promise.withResolvers<unknown>();
    calls += 1;
    waiting.set(calls, caller);
    child.stdin?.write(`${JSON.stringify({ id: calls, ...call })}\n`);
    return caller.promise;
  };
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

async function portOf(child: ChildProcess, lines: Interface): Promise<number> {
  let printed = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    printed = (printed + chunk).slice(-OUTPUT_CHARACTERS_MAX);
    // What is written while the environment is made is its progress; a server that runs has nothing to say to a reader.
    if (/^moto-.*: making/.test(String(chunk))) process.stderr.write(chunk);
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), MOTO_START_MS_MAX);
  try {
    return await new Promise<number>((resolve, reject) => {
      lines.once('line', (line) => resolve(Number(line)));
      child.once('error', (error) => reject(new Error(startFault(error.message), { cause: error })));
      child.once('close', () => reject(new Error(startFault(printed))));
    });
  } finally {
    clearTimeout(timer);
  }
}

function startFault(printed: string): string {
  const remedy = 'it needs python3 >= 3.10 with venv (tools/install-test-packages.sh) and PyPI on its first start';
  return `moto ${MOTO_VERSION} did not start: ${remedy}. It printed:\n${printed}`;
}
