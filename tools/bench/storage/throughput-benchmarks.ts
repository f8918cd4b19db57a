/** Benchmarks of the Sync storage service's everyday reads and writes. */

import { type Benchmark, type BenchResult, compareWithBaseline } from '../benchmark.ts';
import { type CpuMeter, createCpuMeter } from '../cpu-time.ts';
import type { PresignedRequest } from '../generator.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, startBaselineServer, startGenerator, startSqliteBaseline } from '../workers.ts';
import { type StorageUnderTest, startStorage } from './environment.ts';
import { generateRecords } from './records.ts';

const USERS = 100;
const BATCH_RECORDS = 100;
const FEW_USERS = 10;
const MANY_USERS = 1000;
const RECORDS_PER_USER = 1000;
/** The size of a typical incremental upload, after visiting a few pages. */
const INCREMENTAL_RECORDS = 10;
const CONNECTIONS = 10;
const ROUNDS = 9;
const SAMPLE_MS = 700;

/** `bench.shared` caches by function identity, so benchmarks that share this service must pass the same function. */
const startWithUsers = (bench: Workbench) =>
  startStorage(bench, { users: bench.count(USERS), recordsEach: BATCH_RECORDS });

/** Compares batch uploads with writing the same records directly to SQLite. */
export const storageWrite: Benchmark = {
  name: 'storage.write',
  targetRatio: 0.5,
  run: async (bench) => {
    const storage = await bench.shared(startWithUsers);
    const users = bench.count(USERS);
    const baselineWorker = startSqliteBaseline(bench);
    const work = { file: `${bench.folder}/bare.sqlite`, users, records: BATCH_RECORDS };
    const measureBaseline = async () => (await baselineWorker.run({ ...work, ms: bench.ms(SAMPLE_MS) })).perSecond;
    return {
      ...(await compareWorkload(bench, measureBaseline, uploadWorkload(storage, users, BATCH_RECORDS))),
      unit: 'batches/s',
    };
  },
};

/**
 * Compares `info/collections`, the first request of every sync, with a plain Fastify route. Each runs in one process.
 */
export const storageRead: Benchmark = {
  name: 'storage.read',
  targetRatio: 0.45,
  run: async (bench) => {
    const storage = await bench.shared(startWithUsers);
    const { url } = await startBaselineServer(bench).run({ processes: 1 });
    const reads = readWorkload(storage, bench.count(USERS));
    const measureBaseline = () => measureRate(bench, { ...reads, url });
    // Warm up the baseline server.
    await measureBaseline();
    return { ...(await compareWorkload(bench, measureBaseline, reads)), unit: 'requests/s' };
  },
};

/** Compares the throughput of reads and small uploads for a thousand users with a baseline of ten users. */
export const storageGrowth: Benchmark = {
  name: 'storage.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const startWarmedService = async (fullUserCount: number) => {
      const users = bench.count(fullUserCount);
      bench.progress(`filling: ${users} users`);
      const storage = await startStorage(bench, { users, recordsEach: bench.count(RECORDS_PER_USER) });
      const [reads, writes] = [readWorkload(storage, users), uploadWorkload(storage, users, INCREMENTAL_RECORDS)];
      const meter = createCpuMeter(storage.services);
      // The harmonic mean is the rate of an even mix of reads and writes.
      const measureMixedRate = async () =>
        2 / (1 / (await measureRate(bench, reads, meter)) + 1 / (await measureRate(bench, writes, meter)));
      // Send at least one read and one write per user as a warm-up. A user's first requests are not typical, because
      // they verify the token and insert records instead of updating them.
      for (const workload of [reads, writes])
        for (let responseCount = 0; responseCount < users; )
          responseCount += (await measureRate(bench, workload)) * (bench.ms(SAMPLE_MS) / 1000);
      return { measureMixedRate, meter };
    };
    const [small, large] = [await startWarmedService(FEW_USERS), await startWarmedService(MANY_USERS)];
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: small.measureMixedRate,
      measure: large.measureMixedRate,
    });
    return { ...result, unit: 'requests/s', cpuMsPerRequest: large.meter.perRequest() };
  },
};

interface Workload {
  readonly url: string;
  readonly method: 'GET' | 'POST';
  /** The pre-signed requests, which the load generator sends round-robin. */
  readonly ready: readonly PresignedRequest[];
}

const userIds = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

function readWorkload(storage: StorageUnderTest, users: number): Workload & Pick<StorageUnderTest, 'services'> {
  const signedRequests = userIds(users).map((uid) => storage.request('GET', uid, '/info/collections'));
  return { ...storage, method: 'GET', ready: signedRequests };
}

function uploadWorkload(
  storage: StorageUnderTest,
  users: number,
  records: number,
): Workload & Pick<StorageUnderTest, 'services'> {
  const signedRequests = userIds(users).map((uid) => {
    const body = JSON.stringify(generateRecords(uid * records, records));
    return storage.request('POST', uid, '/storage/history?batch=true&commit=true', body);
  });
  return { ...storage, method: 'POST', ready: signedRequests };
}

async function compareWorkload(
  bench: Workbench,
  measureBaseline: () => Promise<number>,
  workload: Workload & Pick<StorageUnderTest, 'services'>,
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
async function measureRate(
  bench: Workbench,
  { url, method, ready: signedRequests }: Workload,
  meter?: CpuMeter,
): Promise<number> {
  const generator = bench.shared(startGenerator);
  const load = {
    url,
    method,
    ready: signedRequests,
    path: '',
    signers: [],
    connections: CONNECTIONS,
    ms: bench.ms(SAMPLE_MS),
  };
  return checkedRate(await (meter === undefined ? generator.run(load) : meter.during(() => generator.run(load))));
}
