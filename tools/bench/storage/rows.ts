/** Benchmarks of the Sync storage service's everyday reads and writes. */

import { type BenchResult, type BenchRow, compareWithBaseline } from '../bench-row.ts';
import { type CpuMeter, createCpuMeter } from '../cpu-time.ts';
import type { PresignedRequest } from '../generator.ts';
import type { Workbench } from '../workbench.ts';
import { expectOk, startBareRoute, startBareStorage, startGenerator } from '../workers.ts';
import { type StorageService, startStorage } from './environment.ts';
import { makeRecords } from './records.ts';

const USERS = 100;
const BATCH_RECORDS = 100;
const FEW = 10;
const MANY = 1000;
const RECORDS_EACH = 1000;
/** The size of a typical incremental upload, after visiting a few pages. */
const INCREMENTAL_RECORDS = 10;
const CONNECTIONS = 10;
const ROUNDS = 9;
const SLICE_MS = 700;

/** `bench.shared` caches by function identity, so benchmarks that share this service must pass the same function. */
const startWithUsers = (bench: Workbench) =>
  startStorage(bench, { users: bench.count(USERS), recordsEach: BATCH_RECORDS });

/** Compares batch uploads with writing the same records directly to SQLite. */
export const storageWrite: BenchRow = {
  name: 'storage.write',
  targetRatio: 0.5,
  run: async (bench) => {
    const service = await bench.shared(startWithUsers);
    const users = bench.count(USERS);
    const baselineWorker = startBareStorage(bench);
    const work = { file: `${bench.folder}/bare.sqlite`, users, records: BATCH_RECORDS };
    const measureBaseline = async () => (await baselineWorker.run({ ...work, ms: bench.ms(SLICE_MS) })).perSecond;
    return { ...(await against(bench, measureBaseline, uploads(service, users, BATCH_RECORDS))), unit: 'batches/s' };
  },
};

/**
 * Compares `info/collections`, the first request of every sync, with a plain Fastify route. Each runs in one process.
 */
export const storageRead: BenchRow = {
  name: 'storage.read',
  targetRatio: 0.45,
  run: async (bench) => {
    const service = await bench.shared(startWithUsers);
    const { url } = await startBareRoute(bench).run({ processes: 1 });
    const reads = lookUps(service, bench.count(USERS));
    const measureBaseline = () => measureRate(bench, { ...reads, url });
    // Warm up the baseline server.
    await measureBaseline();
    return { ...(await against(bench, measureBaseline, reads)), unit: 'requests/s' };
  },
};

/** Compares the throughput of reads and small uploads for a thousand users with a baseline of ten users. */
export const storageGrowth: BenchRow = {
  name: 'storage.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const loadOf = async (whole: number) => {
      const users = bench.count(whole);
      bench.progress(`filling: ${users} users`);
      const service = await startStorage(bench, { users, recordsEach: bench.count(RECORDS_EACH) });
      const [reads, writes] = [lookUps(service, users), uploads(service, users, INCREMENTAL_RECORDS)];
      const meter = createCpuMeter(service.services);
      // The harmonic mean is the rate of an even mix of reads and writes.
      const measureMixedRate = async () =>
        2 / (1 / (await measureRate(bench, reads, meter)) + 1 / (await measureRate(bench, writes, meter)));
      // Warm up every user: their first requests verify the token and insert new records.
      for (const workload of [reads, writes])
        for (let answered = 0; answered < users; )
          answered += (await measureRate(bench, workload)) * (bench.ms(SLICE_MS) / 1000);
      return { measureMixedRate, meter };
    };
    const [few, many] = [await loadOf(FEW), await loadOf(MANY)];
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: few.measureMixedRate,
      measure: many.measureMixedRate,
    });
    return { ...result, unit: 'requests/s', cpuMsPerRequest: many.meter.perRequest() };
  },
};

interface Workload {
  readonly url: string;
  readonly method: 'GET' | 'POST';
  /** The pre-signed requests, which the load generator sends round-robin. */
  readonly ready: readonly PresignedRequest[];
}

const numbersTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

function lookUps(service: StorageService, users: number): Workload & Pick<StorageService, 'services'> {
  const ready = numbersTo(users).map((uid) => service.request('GET', uid, '/info/collections'));
  return { ...service, method: 'GET', ready };
}

function uploads(service: StorageService, users: number, records: number): Workload & Pick<StorageService, 'services'> {
  const ready = numbersTo(users).map((uid) => {
    const body = JSON.stringify(makeRecords(uid * records, records));
    return service.request('POST', uid, '/storage/history?batch=true&commit=true', body);
  });
  return { ...service, method: 'POST', ready };
}

async function against(
  bench: Workbench,
  measureBaseline: () => Promise<number>,
  workload: Workload & Pick<StorageService, 'services'>,
): Promise<Omit<BenchResult, 'unit'>> {
  // Warm up the service.
  await measureRate(bench, workload);
  const meter = createCpuMeter(workload.services);
  const result = await compareWithBaseline(bench, {
    rounds: ROUNDS,
    measureBaseline,
    measure: () => measureRate(bench, workload, meter),
  });
  return { ...result, cpuMsPerRequest: meter.perRequest() };
}

/** @returns responses per second */
async function measureRate(bench: Workbench, { url, method, ready }: Workload, meter?: CpuMeter): Promise<number> {
  const generator = bench.shared(startGenerator);
  const load = { url, method, ready, path: '', signers: [], connections: CONNECTIONS, ms: bench.ms(SLICE_MS) };
  return expectOk(await (meter === undefined ? generator.run(load) : meter.during(() => generator.run(load))));
}
