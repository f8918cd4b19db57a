/**
 * The load test target for a rehearsal, the local emulation of AWS. The emulated APIs and DNS names exist only inside
 * the rehearsal's Linux namespaces, so the load test command re-executes itself in those namespaces.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { primaryRegion } from '../../../regions/derived.ts';
import { loadEnvironment } from '../../../regions/environments.ts';
import { sendConsoleRequest } from '../../rehearse/console/client.ts';
import type { Status } from '../../rehearse/console/protocol.ts';
import { RUNTIME_DIRECTORY, readPid } from '../../rehearse/console/runtime-directory.ts';
import { cgroupPath } from '../../rehearse/instances/container.ts';
import { nsenterArguments, SHARED_FOLDER } from '../../rehearse/sandbox.ts';
import { sandboxEnvironment } from '../../rehearse/sandbox-environment.ts';
import { cpuFromCounters, parseCpuMs } from './cpu.ts';
import { environmentTarget } from './environment.ts';
import type { Target } from './target.ts';

export const IS_INSIDE_REHEARSAL = RUNTIME_DIRECTORY === SHARED_FOLDER;

async function readStatus(): Promise<Status> {
  const status = (await sendConsoleRequest({ command: 'status' }, () => undefined)) as Status;
  if (!status.isReady) throw new Error(`the rehearsal is not ready yet: ${status.step}`);
  return status;
}

export async function rehearsalTarget(): Promise<Target> {
  const environment = loadEnvironment((await readStatus()).environment);
  return environmentTarget(environment, {
    breakNetwork: (fault) => sendConsoleRequest(fault, () => undefined),
    measureCpu: cpuFromCounters(async () => {
      const { machines: instances, databases } = await readStatus();
      const running = instances.filter(
        ({ region, pid }) => region === primaryRegion(environment).name && pid !== undefined,
      );
      const containers = running.map(({ name, instanceId: id, role }) => {
        const microseconds = /^usage_usec (\d+)/.exec(readFileSync(`${cgroupPath(name)}/cpu.stat`, 'utf8'))?.[1];
        return { id, role: role.replace('ring-node', 'cassandra'), cpuMs: Number(microseconds) / 1000 };
      });
      const servers = databases
        .filter(({ region }) => region === primaryRegion(environment).name)
        .map(({ pid }) => ({
          id: String(pid),
          role: 'mysql',
          cpuMs: parseCpuMs(readFileSync(`/proc/${pid}/stat`, 'utf8')),
        }));
      return [...containers, ...servers];
    }),
  });
}

/**
 * Re-executes this command inside the rehearsal, with the operator's environment variables. `nsenter` does not forward
 * signals, so the inner command is stopped by closing its stdin.
 * @returns the inner command's exit code.
 */
export async function rerunInRehearsal(signal: AbortSignal): Promise<number> {
  const { operatorEnvironment } = await readStatus();
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const child = spawn('nsenter', [...nsenterArguments(readPid()), `--wdns=${process.cwd()}`, ...command], {
    stdio: ['pipe', 'inherit', 'inherit'],
    // Use a separate process group. Otherwise Ctrl-C would kill nsenter before the inner command has cleaned up.
    detached: true,
    env: { ...sandboxEnvironment(process.env), ...operatorEnvironment, PICL_IDP_REHEARSAL: SHARED_FOLDER },
  });
  signal.addEventListener('abort', () => child.stdin.end());
  const [code] = await once(child, 'close');
  return code ?? 2;
}
