/**
 * Runs a load test program on an EC2 instance as a transient systemd unit, and polls its output with SSM Run Command.
 */

import { randomBytes } from 'node:crypto';
import { StringDecoder } from 'node:string_decoder';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { runCommand } from '../../../cli/aws/run-command.ts';
import { eventually } from '../../waiting.ts';
import type { Program, RunContext } from './target.ts';

export const RELEASE_DIR = '/opt/picl-idp/release';
const NODE_COMMAND = '/opt/picl-idp/node/bin/node';
/** The output to fetch per poll. In base64, it stays below Run Command's limit of 24,000 characters. */
const CHUNK_BYTES = 17_000;
export const POLL_INTERVAL_MS = 4000;
/** How long to retry a failed poll. The output is stored on the instance, so a failed poll loses nothing. */
const POLL_RETRY_TIMEOUT_MS = 120_000;

export interface Instance {
  readonly region: string;
  readonly instanceId: string;
}

export function runScript({ region, instanceId }: Instance, script: string): Promise<string> {
  return runCommand({ region, instanceId, clock: systemClock }, script);
}

interface Unit {
  readonly program: string;
  /** systemd properties, such as `User=name`. */
  readonly properties: readonly string[];
  /** systemd stops the program after this time, even if the load test command has crashed. */
  readonly secondsMax: number;
}

/**
 * Returns a function that runs the program. Its arguments are not quoted, so they must be shell-safe. Callers pass only
 * numbers, region names, secret names and base64url text.
 */
export function ssmProgram(instance: Instance, unit: Unit, { defer, signal }: RunContext): Program {
  return async (args, onLine) => {
    signal.throwIfAborted();
    const name = `${unit.program}-${randomBytes(4).toString('hex')}`;
    const { out, err } = outputPaths(name);
    const properties = [
      ...unit.properties,
      `RuntimeMaxSec=${unit.secondsMax}`,
      'RemainAfterExit=yes',
      'LimitNOFILE=65536',
      `StandardOutput=file:${out}`,
      `StandardError=file:${err}`,
    ];
    // If this script cannot reach the instance, `RuntimeMaxSec` still stops the unit.
    const stopScript = `systemctl stop ${name}; systemctl reset-failed ${name}; rm -f ${out} ${err}`;
    const options = properties.map((property) => `--property=${property}`).join(' ');
    const startCommand = runScript(
      instance,
      `systemd-run --unit=${name} ${options} ${NODE_COMMAND} ${RELEASE_DIR}/${unit.program}.js ${args.join(' ')}`,
    );
    defer(async () => {
      // Run Command does not preserve order, so wait for the start command before sending the stop command.
      await startCommand.catch(() => undefined);
      await runScript(instance, stopScript).catch(() => undefined);
    });
    await startCommand;
    await followOutput(instance, name, onLine, signal);
  };
}

function outputPaths(unit: string): { out: string; err: string } {
  return { out: `/var/tmp/${unit}.out`, err: `/var/tmp/${unit}.err` };
}

/** Calls `onLine` for each line of a unit's output until the unit exits. */
async function followOutput(instance: Instance, name: string, onLine: (line: string) => void, signal: AbortSignal) {
  const { out, err } = outputPaths(name);
  const decoder = new StringDecoder();
  let offset = 0;
  let partialLine = '';
  for (;;) {
    // Read the state before the output. If the program had already exited, the output is then known to be complete.
    const script = `systemctl show --property=SubState --value ${name}; tail -c +${offset + 1} ${out} | head -c ${CHUNK_BYTES} | base64 -w0`;
    const retries = { timeoutMs: POLL_RETRY_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS, signal };
    const output = await eventually(() => runScript(instance, script), retries);
    const [state, encoded = ''] = output.split('\n');
    const chunk = Buffer.from(encoded, 'base64');
    offset += chunk.length;
    const lines = (partialLine + decoder.write(chunk)).split('\n');
    partialLine = lines.pop() ?? '';
    for (const line of lines) onLine(line);
    if (chunk.length === CHUNK_BYTES) continue;
    if (state === 'exited') return;
    if (state === 'failed' || state === 'dead') {
      const stderr = await runScript(instance, `tail -c 2000 ${err}`);
      throw new Error(`${name} failed on ${instance.instanceId}: ${stderr.trim() || 'it was stopped'}`);
    }
    await sleep(POLL_INTERVAL_MS, undefined, { signal });
  }
}
