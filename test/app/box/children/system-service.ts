/** Starts the box as a supervisor does: through a wrapper command, which may change the user or the mounts. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { until } from '../../../../tools/waiting.ts';

export interface ServiceRun {
  readonly pid: number;
  /** The accounts URL; undefined if the box has exited instead of becoming ready. */
  readonly url: string | undefined;
  readonly exitCode: number | null;
  output(): string;
  stop(): Promise<void>;
}

interface ServiceOptions {
  /** A command that runs its remaining arguments in its own process. */
  readonly wrapper?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Resolves when the box is ready or has exited. */
export async function runAsService(
  parameters: readonly string[],
  { wrapper = [], env = {} }: ServiceOptions = {},
): Promise<ServiceRun> {
  const start = [process.execPath, 'cli/start.ts'];
  const commandLine = [...wrapper, ...start, ...parameters];
  const [command = '', ...rest] = commandLine;
  const child = spawn(command, rest, { env: { PATH: process.env['PATH'], ...env }, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  let isClosed = false;
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  const closed = once(child, 'close').then(() => {
    isClosed = true;
  });
  const url = () => /^ready (\S+) /m.exec(output)?.[1];
  const stop = () => {
    child.kill('SIGTERM');
    return closed;
  };
  await until('the box to start', () => isClosed || url() !== undefined, { timeoutMs: 120_000 }).catch(
    async (cause) => {
      await stop();
      throw new Error(output, { cause });
    },
  );
  return { pid: child.pid ?? 0, url: url(), exitCode: child.exitCode, output: () => output, stop };
}
