/** Measures the CPU time that a box spends on the daily traffic of one of today's Firefoxes. */

import { prepareAccounts } from '../../app/loadtest/accounts.ts';
import { createFirefoxScenarios } from '../../app/loadtest/firefox-scenarios.ts';
import { createHttp } from '../../app/loadtest/http.ts';
import type { Scenario, Timed } from '../../app/loadtest/open-loop.ts';
import { forEachConcurrent } from '../../app/platform/concurrency/for-each-concurrent.ts';
import { MIXES } from '../../regions/traffic.ts';
import { descendantProcesses } from '../rigs/processes.ts';
import { type Benchmark, measureAbsolute } from './benchmark.ts';
import { startWithNpm } from './box/start.ts';
import { readCpuMs } from './cpu-time.ts';
import type { Workbench } from './workbench.ts';

const WARM_UP_REQUESTS = 8000;
const BUSY = { requests: 2000, inFlight: 10 };
const QUIET = { requests: 800, inFlight: 1 };
const untimed: Timed = (_name, request) => request();

/**
 * The value is that of a busy box, whose CPU time decides its capacity. One request at a time costs more, because
 * requests then share no wake-ups or disk flushes. Neither load has logins, TLS or new connections.
 *
 * Profile: Sync storage uses most of the CPU time, and no single function of ours dominates it.
 */
export const boxDeviceDay: Benchmark = {
  name: 'box.device-day',
  run: async (bench) => {
    const box = await startWarmBox(bench);
    const busy = await measureAbsolute(bench, () => box.measure(BUSY));
    const byProcess = box.summary();
    const quiet = await measureAbsolute(bench, () => box.measure(QUIET));
    return { ...busy, unit: 'ms CPU', details: [byProcess, `one request at a time: ${quiet.value.toFixed(0)} ms`] };
  },
};

async function startWarmBox(bench: Workbench) {
  const { url: accountsUrl, pid } = await startWithNpm(bench);
  const http = createHttp(() => undefined);
  bench.addCleanup(http.close);
  const { body: discovery } = await http.send(`${accountsUrl}/.well-known/fxa-client-configuration`);
  const tokensUrl = new URL(Object(discovery).sync_tokenserver_base_url).origin;
  const schedule = { format: 1, startsAt: 0, sliceSeconds: 1, steps: [], process: 0, processes: 1 } as const;
  const plan = { ...schedule, accountsUrl, tokensUrl, storageHosts: ['127.0.0.1'] };
  const accounts = await prepareAccounts(plan, http, untimed);
  const scenarios = await createFirefoxScenarios(plan, { accounts, http, prepare: untimed });
  const totalMs = new Map<string, number>();
  let totalDays = 0;
  const send = async (requests: number, inFlight: number) => {
    const { sequence, days } = planRequests(scenarios, bench.isBrief ? 100 : requests);
    await forEachConcurrent(sequence, { atOnce: inFlight }, async (scenario) => void (await scenario(untimed)));
    return days;
  };
  await send(WARM_UP_REQUESTS, BUSY.inFlight);
  return {
    /** @returns the CPU time of all processes, in ms per device and day */
    measure: async ({ requests, inFlight }: typeof BUSY) => {
      const before = new Map((await readProcesses(pid)).map(({ id, cpuMs }) => [id, cpuMs]));
      const days = await send(requests, inFlight);
      let sumMs = 0;
      for (const { id, role, cpuMs } of await readProcesses(pid)) {
        const ms = cpuMs - (before.get(id) ?? 0);
        totalMs.set(role, (totalMs.get(role) ?? 0) + ms);
        sumMs += ms;
      }
      totalDays += days;
      return sumMs / days;
    },
    summary: () => Array.from(totalMs, ([role, ms]) => `${role} ${(ms / totalDays).toFixed(1)} ms`).join(', '),
  };
}

/**
 * Spreads about `requests` requests evenly, in the proportions of today's mix. Rare requests without a Firefox scenario,
 * such as logins, are left out.
 */
function planRequests(scenarios: Readonly<Record<string, Scenario>>, requests: number) {
  const kinds = Object.entries(MIXES.today.requests);
  const days = requests / kinds.reduce((sum, [, { perDeviceDay }]) => sum + perDeviceDay, 0);
  const starts = kinds.flatMap(([name, { perDeviceDay }]) => {
    const scenario = scenarios[name];
    if (scenario === undefined && perDeviceDay >= 1) throw new Error(`no scenario sends the request ${name}`);
    const length = Math.round(perDeviceDay * days);
    return scenario === undefined
      ? []
      : Array.from({ length }, (_, index) => ({ scenario, at: (index + 0.5) / length }));
  });
  return { days, sequence: starts.sort((left, right) => left.at - right.at).map(({ scenario }) => scenario) };
}

async function readProcesses(root: number) {
  const readProcess = async ({ pid, command }: { pid: number; command: string }) => ({
    id: pid,
    role: /release-\w+\/([\w-]+)\.js/.exec(command)?.[1] ?? 'box',
    cpuMs: await readCpuMs(pid),
  });
  return Promise.all((await descendantProcesses(root)).map(readProcess));
}
