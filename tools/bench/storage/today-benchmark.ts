/** Measures the CPU time of today's storage requests, in the service and in MySQL. */

import { setTimeout as wait } from 'node:timers/promises';
import { type Benchmark, measureAbsolute } from '../benchmark.ts';
import { readCpuMs } from '../cpu-time.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, startGenerator } from '../workers.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { startStorage } from './environment.ts';
import { createDatabase, startServer } from './mysql-database.ts';
import { prepareMix, STORAGE_KINDS } from './today-mix.ts';
import { BUSY_CONNECTIONS, CONNECTIONS, measureLoad, USERS, userIds } from './workloads.ts';

const SAMPLE_MS = 1500;
/** Long enough for several collections of a large heap. */
const BUSY_SAMPLE_MS = 3000;
/** InnoDB purges old row versions after an upload has returned. */
const SETTLE_MS = 300;
/** On two shared cores, V8 is still compiling the service after ten seconds of load. */
const WARM_UP_PASSES = 5;
/** Each user sends this many different requests. */
const REQUESTS_EACH = 30;

/** Its details are the source of `SYNC_CPU_MS` in cli/cost/assumptions.ts. */
export const mysqlStorageToday: Benchmark = {
  name: 'mysql.storage.today',
  run: async (bench) => {
    const { measure, summary } = await startMeasured(bench);
    const result = await measureAbsolute(bench, measure);
    return { ...result, unit: 'ms CPU', details: [summary()] };
  },
};

/** Measures the service alone, on the whole mix, with the settings of its systemd unit. */
export const mysqlStorageCpu: Benchmark = {
  name: 'mysql.storage.cpu',
  run: async (bench) => {
    const measure = await startBusy(bench);
    return { ...(await measureAbsolute(bench, measure)), unit: 'µs of CPU' };
  },
};

/** @returns a function that measures the service's CPU time per request, in µs */
async function startBusy(bench: Workbench): Promise<() => Promise<number>> {
  // With this many users, simultaneous requests are rarely of the same one.
  const users = bench.count(10 * BUSY_CONNECTIONS);
  const storage = await startStorage(bench, { users, recordsEach: 100, mysql: await createDatabase(bench) });
  const { pid } = storage.services.process('syncstorage');
  const sign = await prepareMix(storage, userIds(users));
  const ready = sign(callersOf(users));
  const load = { url: storage.url, method: 'GET', ready, connections: BUSY_CONNECTIONS } as const;
  const measure = async (sampleMs = BUSY_SAMPLE_MS) => {
    const beforeMs = await readCpuMs(pid);
    const { answered } = await measureLoad(bench, { ...load, sampleMs });
    return (1000 * ((await readCpuMs(pid)) - beforeMs)) / answered;
  };
  await measure(WARM_UP_PASSES * BUSY_SAMPLE_MS);
  return measure;
}

/** Consecutive requests are of different users, as on a real server. */
function callersOf(users: number): number[] {
  return Array.from({ length: REQUESTS_EACH }, () => userIds(users)).flat();
}

async function startMeasured(bench: Workbench) {
  const users = bench.count(USERS);
  const storage = await startStorage(bench, { users, recordsEach: 100, mysql: await createDatabase(bench) });
  const service = storage.services.process('syncstorage');
  const mysqld = await bench.shared(startServer);
  const readCpu = async () => ({ serviceMs: await readCpuMs(service.pid), mysqldMs: await readCpuMs(mysqld.pid) });
  const loads = (await planLoads(storage, users)).map((load) => ({ load, requests: 0, serviceMs: 0, mysqldMs: 0 }));
  /** @returns the CPU time of both processes for an average request, in ms */
  const measure = async () => {
    let meanMs = 0;
    for (const total of loads) {
      const before = await readCpu();
      const report = await bench.shared(startGenerator).run({ ...total.load, ms: bench.ms(SAMPLE_MS) });
      checkedRate(report);
      await wait(bench.ms(SETTLE_MS));
      const after = await readCpu();
      const serviceMs = after.serviceMs - before.serviceMs;
      const mysqldMs = after.mysqldMs - before.mysqldMs;
      total.requests += report.answered;
      total.serviceMs += serviceMs;
      total.mysqldMs += mysqldMs;
      meanMs += (total.load.share * (serviceMs + mysqldMs)) / report.answered;
    }
    return meanMs;
  };
  for (let pass = 0; pass < (bench.isBrief ? 1 : WARM_UP_PASSES); pass += 1) await measure();
  for (const total of loads) Object.assign(total, { requests: 0, serviceMs: 0, mysqldMs: 0 });
  const summary = () =>
    loads
      .map(({ load, requests, serviceMs, mysqldMs }) => {
        const [inService, inMysqld] = [serviceMs, mysqldMs].map((ms) => (ms / requests).toFixed(2));
        return `${load.method} ${inService} ms in the service and ${inMysqld} ms in mysqld`;
      })
      .join(', ');
  return { measure, summary };
}

/** Returns the uploads and the reads as two loads, each in the proportions of the mix. */
async function planLoads(storage: StorageEndpoint, users: number) {
  const sign = await prepareMix(storage, userIds(users));
  const callers = callersOf(users);
  const total = STORAGE_KINDS.reduce((sum, [, { perDeviceDay }]) => sum + perDeviceDay, 0);
  return (['POST', 'GET'] as const).map((method) => {
    const kinds = STORAGE_KINDS.filter(([, { writes = false }]) => writes === (method === 'POST'));
    const share = kinds.reduce((sum, [, { perDeviceDay }]) => sum + perDeviceDay / total, 0);
    const ready = sign(callers, kinds);
    return { share, url: storage.url, method, ready, path: '', signers: [], connections: CONNECTIONS };
  });
}
