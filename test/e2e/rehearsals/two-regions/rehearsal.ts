/**
 * Starts a rehearsal for tests and wraps its console. With `REHEARSAL_RUNS=ENVIRONMENT`, tests use (and disrupt) the
 * rehearsal that is already running. `1` stands for loadtest.
 */

import { type ChildProcess, type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as wait } from 'node:timers/promises';
import type { Status } from '../../../../tools/rehearse/console/protocol.ts';
import { installEnvironment } from '../../../../tools/test-environment.ts';

/** Includes building the images for the first time. */
export const START_TIMEOUT_MS = 1_500_000;
/** After this timeout, the rehearsal and all its children are killed. */
const STOP_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 200;
/** Matches the startup lines that announce a step or readiness. */
const STEP = /^\d+:\d\d {2}(\$ .*|ready)$/;
const READY = /^\d+:\d\d {2}ready$/m;
const OUTPUT_CHARACTERS_MAX = 8000;
const COMMAND = ['tools/rehearse.ts'];
const DEFAULT = 'loadtest';

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface TestRehearsal {
  /** The cloud assembly directory. */
  readonly assembly: string;
  /** The environment variables that select this rehearsal. */
  readonly env: NodeJS.ProcessEnv;
  /** Runs `npm run rehearse -- PARAMETERS`. */
  console(...parameters: readonly string[]): Promise<CommandResult>;
  /** Runs a command on an instance, or as `operator` or `client`. */
  exec(runtimeDirectory: string, ...command: readonly string[]): Promise<CommandResult>;
  /** Like `exec`, but runs the command in the background. */
  begin(runtimeDirectory: string, ...command: readonly string[]): ChildProcessWithoutNullStreams;
  status(): Promise<Status>;
  stop(): Promise<void>;
}

/** @throws Error with the startup output if the rehearsal fails to start. */
export async function openRehearsal(environment = DEFAULT): Promise<TestRehearsal> {
  // Lets a developer reuse a running rehearsal instead of waiting for a new one.
  if (process.env['REHEARSAL_RUNS']?.replace(/^1$/, DEFAULT) === environment)
    return { ...consoleOf(process.env), assembly: 'cdk.out', stop: async () => undefined };
  return startRehearsal(environment);
}

function consoleOf(env: NodeJS.ProcessEnv, cwd = '.'): Omit<TestRehearsal, 'assembly' | 'stop'> {
  const run = (...parameters: readonly string[]) => runNode([...COMMAND, ...parameters], { env, cwd });
  return {
    env,
    console: run,
    exec: (runtimeDirectory, ...command) => run('exec', runtimeDirectory, ...command),
    begin: (runtimeDirectory, ...command) =>
      spawn(process.execPath, [...COMMAND, 'exec', runtimeDirectory, ...command], { env, cwd }),
    status: async () => {
      const { code, stdout, stderr } = await run('status', '--json');
      if (code !== 0) throw new Error(stderr);
      return JSON.parse(stdout) as Status;
    },
  };
}

/**
 * @param options options for `npm run rehearse`.
 * @param cwd the project, or a copy of it with other environments.
 * @param ready the output to wait for.
 * @throws Error with the startup output if the rehearsal fails to start.
 */
export async function startRehearsal(
  environment: string,
  options: readonly string[] = [],
  cwd = '.',
  ready = READY,
): Promise<TestRehearsal> {
  // Other environments get their own runtime directory, so that they can run alongside the default one.
  const runtimeDirectory =
    environment === DEFAULT ? {} : { PICL_IDP_REHEARSAL: `/run/picl-idp-rehearsal-${environment}` };
  const env = { ...process.env, ...runtimeDirectory };
  // Synthesize the current sources, because `cdk.out` may be stale.
  const assembly = `.build/cdk.rehearsal.${environment}.out`;
  const synth = ['cli/picl-idp.ts', 'synth', '--output', assembly];
  const synthesized = await runNode(synth, { env, cwd });
  if (synthesized.code !== 0) throw new Error(synthesized.stderr);
  const start = [...COMMAND, '--environment', environment, '--assembly', assembly, ...options];
  const child = spawn(process.execPath, start, {
    env: installEnvironment(env),
    cwd,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      output = (output + chunk).slice(-OUTPUT_CHARACTERS_MAX);
    });
  }
  // Show progress, so that the slow start is not mistaken for a hang.
  createInterface({ input: child.stdout }).on('line', (line) => {
    if (STEP.test(line)) process.stderr.write(`${line}\n`);
  });
  const deadline = Date.now() + START_TIMEOUT_MS;
  // Watch the output instead of polling `status`, because each poll would start an expensive process.
  while (!ready.test(output)) {
    if (child.exitCode !== null || output.includes('FAULT') || Date.now() > deadline) {
      await stop(child);
      throw new Error(`the rehearsal did not start:\n${output}`);
    }
    await wait(POLL_INTERVAL_MS);
  }
  return { ...consoleOf(env, cwd), assembly, stop: () => stop(child) };
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
  child.kill('SIGTERM');
  await once(child, 'close');
  clearTimeout(timer);
}

function runNode(
  parameters: readonly string[],
  options: { env: NodeJS.ProcessEnv; cwd: string },
): Promise<CommandResult> {
  return new Promise((resolve) => {
    execFile(process.execPath, parameters, { ...options, maxBuffer: 64 * 2 ** 20 }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code) || 1, stdout, stderr }),
    );
  });
}
