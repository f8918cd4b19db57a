/**
 * Measures the CPU time that each service (role) spends per request in a benchmark. Capacity planning uses CPU time
 * instead of throughput, because throughput also depends on other load on the host.
 */

import { readFile } from 'node:fs/promises';
import { parseCpuMs } from '../loadtest/targets/cpu.ts';
import { descendantProcesses } from '../rigs/processes.ts';
import type { Services } from './services.ts';

const HASHING_PROCESS = /\bstretcher\.js\b/;

export interface CpuMeter {
  /** Runs a load, and adds its CPU time and its response count (`answered`) to the totals. */
  during<Report extends { readonly answered: number }>(load: () => Promise<Report>): Promise<Report>;
  /** CPU ms per request by role, over all loads. The password hashing process is listed separately as `stretcher`. */
  perRequest(): Readonly<Record<string, number>>;
}

export function createCpuMeter(services: Services): CpuMeter {
  const cpuMsByRole = new Map<string, number>();
  let responseCount = 0;
  return {
    during: async (load) => {
      const cpuMsBefore = await readCpuMsByRole(services);
      const report = await load();
      for (const [name, ms] of await readCpuMsByRole(services))
        cpuMsByRole.set(name, (cpuMsByRole.get(name) ?? 0) + ms - (cpuMsBefore.get(name) ?? 0));
      responseCount += report.answered;
      return report;
    },
    perRequest: () => Object.fromEntries([...cpuMsByRole].map(([name, ms]) => [name, ms / responseCount])),
  };
}

/** Returns each role's total CPU time in ms, including its child processes. */
async function readCpuMsByRole({ roles, process }: Services): Promise<ReadonlyMap<string, number>> {
  const times = new Map<string, number>();
  for (const role of roles) {
    const { pid } = process(role);
    for (const processInfo of [{ pid, command: '' }, ...(await descendantProcesses(pid))]) {
      const name = HASHING_PROCESS.test(processInfo.command) ? 'stretcher' : role;
      times.set(name, (times.get(name) ?? 0) + (await readCpuMs(processInfo.pid)));
    }
  }
  return times;
}

/** Returns the total CPU time of a process in ms. */
export async function readCpuMs(pid: number): Promise<number> {
  return parseCpuMs(await readFile(`/proc/${pid}/stat`, 'utf8'));
}
