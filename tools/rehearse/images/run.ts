/** Runs one command of an image build for `npm run rehearse`, and writes its output to a log file. */

import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** The number of trailing log lines to include in an error. */
const LINES_SHOWN = 20;

export interface BuildCommand {
  /** A label for messages, such as `service image: node`. */
  readonly label: string;
  readonly command: readonly [string, ...string[]];
  readonly environment: NodeJS.ProcessEnv;
  /** The timeout, after which the command is killed. */
  readonly secondsMax: number;
  /** The log file, which is overwritten. */
  readonly log: string;
}

/** @throws Error with the last lines of output if the command fails or times out. */
export async function runBuildCommand({
  label,
  command: [program, ...parameters],
  environment,
  secondsMax,
  log,
}: BuildCommand): Promise<void> {
  mkdirSync(dirname(log), { recursive: true });
  const logDescriptor = openSync(log, 'w');
  const outcome = await new Promise<string>((resolve, reject) => {
    const options = { env: environment, timeout: secondsMax * 1000, killSignal: 'SIGKILL' } as const;
    const child = spawn(program, parameters, { ...options, stdio: ['ignore', logDescriptor, logDescriptor] });
    child.once('error', reject);
    child.once('close', (code, signal) => resolve(signal === null ? `exit code ${code}` : `killed by ${signal}`));
  }).finally(() => closeSync(logDescriptor));
  if (outcome === 'exit code 0') return;
  const lines = readFileSync(log, 'utf8').trimEnd().split('\n').slice(-LINES_SHOWN);
  throw new Error(`${label} failed (${outcome}). Last lines of ${log}:\n${lines.join('\n')}`);
}
