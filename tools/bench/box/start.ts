/** Starts a box (the single-host deployment) for a benchmark, with `npm start` or from the release. */

import { spawn } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { findPorts } from '../../../app/box/network/ports.ts';
import { releaseForStart } from '../../../cli/release/start-release.ts';
import { manageProcess } from '../processes.ts';
import type { Workbench } from '../workbench.ts';

const READY_LINE = /^ready (\S+)(?: \S+)? in \d+ ms$/m;

interface Box {
  readonly url: string;
  readonly pid: number;
  /** Time from spawn to the ready line. */
  readonly readyMs: number;
  stop(): Promise<void>;
}

interface ReleaseBox extends Box {
  readonly dataFolder: string;
  /** Starts the stopped box again, at the same URL. @param flags further options */
  startAgain(flags?: readonly string[]): Promise<Box>;
}

/** Runs `npm start`, and waits for its ready line. */
export async function startWithNpm(bench: Workbench, flags: readonly string[] = []): Promise<Box> {
  const dataFolder = await mkdtemp(join(bench.folder, 'data-'));
  const args = ['--port', '0', '--mail-port', '0', '--data', dataFolder, ...flags];
  return runUntilReady(bench, ['npm', 'start', '--', ...args]);
}

/**
 * Runs the release's `picl-idp start`, with all services at one URL.
 * @param wrapper a command that executes its arguments
 */
export async function startRelease(bench: Workbench, wrapper: readonly string[] = []): Promise<ReleaseBox> {
  const program = join(releaseForStart(process.cwd()), 'picl-idp.js');
  const dataFolder = await mkdtemp(join(bench.folder, 'data-'));
  const { port } = await findPorts({ port: 0 });
  const otherPorts = ['--mail-port', '--token-port', '--storage-port'].flatMap((option) => [option, '0']);
  const args = ['--url', `http://127.0.0.1:${port}`, '--port', String(port), ...otherPorts, '--data', dataFolder];
  const start = (flags: readonly string[] = []) =>
    runUntilReady(bench, [...wrapper, process.execPath, program, 'start', ...args, ...flags]);
  return { ...(await start()), dataFolder, startAgain: start };
}

async function runUntilReady(bench: Workbench, [command = '', ...args]: readonly string[]): Promise<Box> {
  const startedAt = performance.now();
  const { pid, child, kill } = manageProcess(bench, 'the box', (output) =>
    spawn(command, args, { stdio: ['ignore', 'pipe', output], env: { ...process.env, TMPDIR: bench.folder } }),
  );
  const url = await new Promise<string>((resolve) => {
    let stdout = '';
    const findReadyLine = (chunk: string) => {
      stdout += chunk;
      const [, readyUrl] = READY_LINE.exec(stdout) ?? [];
      if (readyUrl === undefined) return;
      // Keep draining stdout, so that the box never blocks on a full pipe.
      child.stdout?.off('data', findReadyLine).resume();
      resolve(readyUrl);
    };
    child.stdout?.setEncoding('utf8').on('data', findReadyLine);
  });
  return { url, pid, readyMs: performance.now() - startedAt, stop: kill };
}
