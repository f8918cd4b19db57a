/** Starts and stops an HAProxy child process, with which `npm run rehearse` emulates a load balancer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { sendRuntimeCommands } from './runtime-api.ts';

const START_TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 50;
const STOP_TIMEOUT_MS = 5_000;
/** How much of the end of HAProxy's output to include in an error. */
const LOG_TAIL_CHARACTERS = 2_000;
/** A load balancer on AWS has its own CPUs, so requests must not wait for moto or OpenSearch in the same session. */
const NICENESS = -15;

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
  readonly previous?: Haproxy;
}

/** @throws Error with HAProxy's output if it fails to start. */
export async function startHaproxy(
  config: string,
  { folder, control, namespace, previous }: HaproxyOptions,
): Promise<Haproxy> {
  const configFile = join(folder, 'haproxy.cfg');
  const logFile = join(folder, 'haproxy.log');
  await writeFile(configFile, config);
  const logDescriptor = openSync(logFile, 'a');
  const nsenterPrefix = namespace === undefined ? [] : ['nsenter', `--net=/run/netns/${namespace}`];
  const reloadArguments = previous === undefined ? [] : ['-x', control, '-sf', String(previous.pid)];
  const parameters = ['-n', String(NICENESS), ...nsenterPrefix, 'haproxy', '-db', '-f', configFile, ...reloadArguments];
  const server = spawn('nice', parameters, { stdio: ['ignore', logDescriptor, logDescriptor] });
  closeSync(logDescriptor);
  const exited = Promise.race([once(server, 'exit'), once(server, 'error')]).then(() => 'ended' as const);
  // `once(server, 'exit')` rejects on an 'error' event, such as a failed spawn. Prevent an unhandled rejection.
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
    const response = await sendRuntimeCommands(control, 'show info').catch(() => '');
    if (response.split('\n').includes(`Pid: ${server.pid}`)) return { pid: server.pid, stop };
    const state = await Promise.race([exited, wait(POLL_INTERVAL_MS)]).catch(() => 'ended');
    if (state !== 'ended' && Date.now() < deadline) continue;
    await stop();
    const logTail = (await readFile(logFile, 'utf8')).slice(-LOG_TAIL_CHARACTERS);
    throw new Error(`haproxy did not start with ${configFile}. Output:\n${logTail}`);
  }
}
