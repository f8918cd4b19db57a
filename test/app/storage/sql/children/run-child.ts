/** Spawns a program from this directory and collects its output. */

import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';

const OUTPUT_TIMEOUT_MS = 20_000;

interface Child {
  readonly process: ChildProcess;
  readonly lines: string[];
  /** Waits until the output satisfies a condition. @throws with the child's stderr on timeout or exit. */
  until(what: string, holds: (lines: readonly string[]) => boolean): Promise<void>;
  /** Sends SIGKILL. */
  kill(): Promise<void>;
  /** Waits for the exit. @throws with the child's stderr if it failed. */
  ended(): Promise<void>;
}

/** @param shell a command to run before `exec`, for example to set resource limits. */
export function runChild(name: string, parameters: readonly string[], { shell = ':' } = {}): Child {
  const program = join(process.cwd(), 'test/app/storage/sql/children', name);
  const child = spawn('sh', ['-c', `${shell}; exec "$0" "$@"`, process.execPath, program, ...parameters], {
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  const lines: string[] = [];
  let rest = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    const parts = (rest + text).split('\n');
    rest = parts.pop() ?? '';
    lines.push(...parts);
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const closed = new Promise<void>((resolve) => child.once('close', () => resolve()));
  child.once('close', () => {
    if (rest !== '') lines.push(rest);
  });
  return {
    process: child,
    lines,
    until: async (what, holds) => {
      const deadline = Date.now() + OUTPUT_TIMEOUT_MS;
      while (!holds(lines)) {
        if (child.exitCode !== null || Date.now() > deadline) {
          child.kill('SIGKILL');
          throw new Error(`${name}: no ${what}: ${stderr}`);
        }
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    },
    kill: async () => {
      child.kill('SIGKILL');
      await closed;
    },
    ended: async () => {
      await closed;
      if (child.exitCode !== 0) throw new Error(`${name} exited with ${child.exitCode}: ${stderr}`);
    },
  };
}
