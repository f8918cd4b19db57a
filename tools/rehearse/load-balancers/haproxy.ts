/** Starts and stops an HAProxy child process, with which `npm run rehearse` emulates a load balancer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { command } from './runtime-api.ts';

const START_TIMEOUT_MS = 20_000;
const POLL_MS = 50;
const STOP_TIMEOUT_MS = 5_000;
/** How much of the end of HAProxy's output to include in an error. */
const PRINTED_CHARACTERS = 2_000;

export interface Haproxy {
  readonly pid: number | undefined;
  stop(): Promise<void>;
}

interface HaproxyOptions {
  /** The directory for the configuration and log files. */
  readonly folder: string;
  /** The runtime API socket named in the configuration. */
  readonly control: string;
  /** The network namespace to run in. Defaults to the current namespace. */
  readonly namespace?: string;
  /** The process to replace. It passes its sockets to the new process and exits when its requests finish. */
  readonly earlier?: Haproxy;
}

/** @throws Error with HAProxy's output if it fails to start. */
export async function startHaproxy(
  text: string,
  { folder, control, namespace, earlier }: HaproxyOptions,
): Promise<Haproxy> {
  const [file, logFile] = [join(folder, 'haproxy.cfg'), join(folder, 'haproxy.log')];
  await writeFile(file, text);
  const output = openSync(logFile, 'a');
  const enter = namespace === undefined ? [] : ['nsenter', `--net=/run/netns/${namespace}`];
  const takeOver = earlier === undefined ? [] : ['-x', control, '-sf', String(earlier.pid)];
  const [program = '', ...parameters] = [...enter, 'haproxy', '-db', '-f', file, ...takeOver];
  const server = spawn(program, parameters, { stdio: ['ignore', output, output] });
  closeSync(output);
  const exited = Promise.race([once(server, 'exit'), once(server, 'error')]).then(() => 'ended' as const);
  exited.catch(() => undefined);
  const stop = async () => {
    server.kill('SIGTERM');
    const timer = setTimeout(() => server.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await exited.catch(() => undefined);
    clearTimeout(timer);
  };
  const deadline = Date.now() + START_TIMEOUT_MS;
  for (;;) {
    // Check the PID, because the previous process may still be serving the socket during a reload.
    const response = await command(control, 'show info').catch(() => '');
    if (response.split('\n').includes(`Pid: ${server.pid}`)) return { pid: server.pid, stop };
    const state = await Promise.race([exited, wait(POLL_MS)]).catch(() => 'ended');
    if (state !== 'ended' && Date.now() < deadline) continue;
    await stop();
    const last = (await readFile(logFile, 'utf8')).slice(-PRINTED_CHARACTERS);
    throw new Error(`haproxy did not start with ${file}. Output:\n${last}`);
  }
}
