/** Runs a test program from this folder as a subprocess and collects its log. */

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { until } from '../../../../tools/waiting.ts';

interface LogLine {
  readonly service: string;
  readonly msg: string;
  readonly pid: number;
  readonly level: number;
  readonly port?: number;
  readonly err?: { readonly message: string };
}

export interface Program {
  readonly pid: number;
  readonly log: readonly LogLine[];
  /** Waits until the message has been logged `times` times. */
  waitForLog(message: string, times?: number): Promise<void>;
  signal(signal: NodeJS.Signals): void;
  /** Waits for the process to exit. */
  waitForExit(): Promise<{ readonly code: number | null; readonly complaints: string }>;
}

export function runProgram(name: string, parameter: string, variables: NodeJS.ProcessEnv = {}): Program {
  const path = join(process.cwd(), 'test/app/platform/children', name);
  const child = spawn(process.execPath, [path, parameter], {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const log: LogLine[] = [];
  let rest = '';
  let complaints = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    log.push(...lines.map((line) => JSON.parse(line)));
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    complaints += text;
  });
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  return {
    pid: child.pid ?? 0,
    log,
    waitForLog: (message, times = 1) =>
      until(`${name} to log "${message}"`, () => log.filter(({ msg }) => msg === message).length >= times),
    signal: (signal) => child.kill(signal),
    waitForExit: async () => ({ code: await closed, complaints }),
  };
}
