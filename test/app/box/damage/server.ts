/** Runs a release as an unprivileged user, on a small disk of its own, and with a clock that the test can set. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findPorts } from '../../../../app/box/network/ports.ts';
import { terminateProcess } from '../../../../app/platform/process/child.ts';
import { buildRelease } from '../../../../cli/release/build.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { descendantProcesses } from '../../../../tools/rigs/processes.ts';
import { until } from '../../../../tools/waiting.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const USER = 61_235;
const AS_USER = ['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--clear-groups'];
/** The disk exists only in the holder's mount namespace, which ends when the test closes its input. */
const HOLD_DISK = `mount -t tmpfs -o size=64m,mode=700,uid=${USER} none "$0" && echo mounted && exec cat`;
/** Every program imports this first, because the box passes no Node options to its services. */
const CLOCK_SOURCE = `import { readFileSync } from 'node:fs';
const RealDate = Date;
const now = () => RealDate.now() + Number(readFileSync(new URL('clock-offset', import.meta.url), 'utf8'));
globalThis.Date = class extends RealDate {
  constructor(...values) { super(...(values.length === 0 ? [now()] : values)); }
  static now = now;
  static [Symbol.hasInstance](value) { return value instanceof RealDate; }
};`;
/** Runs SQL on a database, and keeps it open until the input closes. */
const HOLD_OPEN_SOURCE = `globalThis.database = new (require('node:sqlite').DatabaseSync)(process.argv[1], { timeout: 10000 });
database.exec(process.argv[2]);
console.log('done');
process.stdin.resume();`;

export interface Run {
  readonly pid: number;
  output(): string;
  isReady(): boolean;
  /** Undefined while the box runs. */
  exitCode(): number | null | undefined;
  /** The signal that has killed the box, if any. */
  signal(): NodeJS.Signals | null;
  /** SIGKILL goes to all of the box's processes. */
  stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void>;
}

export type Server = Awaited<ReturnType<typeof prepareServer>>;

export async function prepareServer(parameters: readonly string[]) {
  const parent = tempDir(memoryTmpdir());
  const [release = '', disk = '', temporary = ''] = ['release', 'disk', 'tmp'].map((name) => join(parent, name));
  chmodSync(parent, 0o755);
  for (const folder of [disk, temporary]) mkdirSync(folder);
  chmodSync(temporary, 0o777);
  installRelease(release);
  const holder = spawn('unshare', ['--mount', 'sh', '-c', HOLD_DISK, disk], { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(holder.stdout, 'data');
  const ports = await findPorts({ port: 0, 'mail-port': 0, 'token-port': 0, 'storage-port': 0 });
  const portOptions = Object.entries(ports).flatMap(([name, port]) => [`--${name}`, String(port)]);
  const dataOption = ['--data', join(disk, 'data')];
  const node = [`--target=${holder.pid}`, '--mount', ...AS_USER, process.execPath];
  const env = { PATH: process.env['PATH'], TMPDIR: temporary, NODE_COMPILE_CACHE: join(temporary, 'cache') };
  const setClock = (offsetMs: number) => {
    writeFileSync(join(release, 'clock-offset.new'), String(offsetMs), { mode: 0o644 });
    renameSync(join(release, 'clock-offset.new'), join(release, 'clock-offset'));
  };
  setClock(0);
  let latestRun: Run | undefined;
  let otherProgram: ChildProcess | undefined;
  let limitOption = '--fsize=unlimited:';
  const limitFileSize = async (bytes: number | 'unlimited') => {
    limitOption = `--fsize=${bytes}:`;
    if (latestRun === undefined || latestRun.exitCode() !== undefined) return;
    for (const { pid } of [latestRun, ...(await descendantProcesses(latestRun.pid))])
      execFileSync('env', [...AS_USER, 'prlimit', `--pid=${pid}`, limitOption]);
  };
  return {
    url: `http://127.0.0.1:${ports.port}`,
    tokensUrl: `http://127.0.0.1:${ports['token-port']}/1.0/sync/1.5`,
    storageUrl: `http://127.0.0.1:${ports['storage-port']}`,
    /** The data folder, as the test can reach it. */
    folder: `/proc/${holder.pid}/root${disk}/data`,
    /** The same folder, as the server and its commands see it. */
    folderInside: join(disk, 'data'),
    /** A folder outside the small disk. */
    temporary,
    setClock,
    start: () => {
      const box = [join(release, 'box.js'), ...dataOption, ...portOptions, ...parameters];
      latestRun = startProcess('prlimit', [limitOption, 'nsenter', ...node, ...box], env);
      return latestRun;
    },
    /** Applies to the running box, and to later starts. */
    limitFileSize,
    /** Lets another program run SQL on a database and keep it open. */
    holdOpen: async (database: string, sql: string) => {
      const words = [...node, '--eval', HOLD_OPEN_SOURCE, join(disk, 'data', database), sql];
      const child = spawn('nsenter', words, { env, stdio: ['pipe', 'pipe', 'inherit'] });
      otherProgram = child;
      await until('the other program', () => child.stdout.read() !== null);
    },
    /** Undoes `limitFileSize` and `holdOpen`. */
    endInterference: async () => {
      if (otherProgram !== undefined) await terminateProcess(otherProgram);
      await limitFileSize('unlimited');
    },
    command: (...words: string[]) =>
      execFileSync('nsenter', [...node, join(release, 'picl-idp.js'), ...words, ...dataOption], { env, stdio: 'pipe' }),
    close: () => void holder.stdin.end(),
  };
}

function installRelease(folder: string): void {
  cpSync(buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') }).folder, folder, {
    recursive: true,
  });
  for (const name of globSync('*.js', { cwd: folder, exclude: ['chunk-*'] })) {
    const source = readFileSync(join(folder, name), 'utf8').replace(/^#!.*/, '');
    writeFileSync(join(folder, name), `import './clock.js';${source}`);
  }
  writeFileSync(join(folder, 'clock.js'), CLOCK_SOURCE);
  execFileSync('chmod', ['-R', 'a+rX', folder]);
}

function startProcess(program: string, parameters: readonly string[], env: NodeJS.ProcessEnv): Run {
  const child = spawn(program, parameters, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  let exitCode: number | null | undefined;
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  child.once('close', (code) => {
    exitCode = code;
  });
  return {
    pid: Number(child.pid),
    output: () => output,
    isReady: () => /^ready /m.test(output),
    exitCode: () => exitCode,
    signal: () => child.signalCode,
    stop: async (signal) => {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (isRunning) process.kill(signal === 'SIGKILL' ? -Number(child.pid) : Number(child.pid), signal);
      await until('the box to exit', () => exitCode !== undefined);
    },
  };
}
