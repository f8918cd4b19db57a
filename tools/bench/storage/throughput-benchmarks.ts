/** Benchmarks of the Sync storage service's everyday reads and writes. */

import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import { createCpuMeter } from '../cpu-time.ts';
import type { Workbench } from '../workbench.ts';
import { startBaselineServer, startSqliteBaseline } from '../workers.ts';
import { startStorage } from './environment.ts';
import {
  BATCH_RECORDS,
  compareWorkload,
  INCREMENTAL_RECORDS,
  measureRate,
  readWorkload,
  SAMPLE_MS,
  USERS,
  uploadWorkload,
} from './workloads.ts';

const FEW_USERS = 10;
const MANY_USERS = 1000;
const RECORDS_PER_USER = 1000;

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

/**
 * Compares the throughput of reads and small uploads for a thousand users with a baseline of ten users.
 *
 * It misses its target because the data outgrows SQLite's cache of 8 MiB.
 */
export const storageGrowth: Benchmark = {
  name: 'storage.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const startWarmedService = async (fullUserCount: number) => {
      const users = bench.count(fullUserCount);
      bench.progress(`filling: ${users} users`);
      const storage = await startStorage(bench, { users, recordsEach: bench.count(RECORDS_PER_USER) });
      const reads = readWorkload(storage, users);
      const writes = uploadWorkload(storage, users, INCREMENTAL_RECORDS);
      const meter = createCpuMeter(storage.services);
      // The harmonic mean is the rate of an even mix of reads and writes.
      const measureMixedRate = async () =>
        2 / (1 / (await measureRate(bench, reads, meter)) + 1 / (await measureRate(bench, writes, meter)));
      // Send at least one read and one write per user as a warm-up. A user's first requests are not typical, because
      // they verify the token and insert records instead of updating them.
      for (const workload of [reads, writes])
        for (let responseCount = 0; responseCount < users;)
          responseCount += (await measureRate(bench, workload)) * (bench.ms(SAMPLE_MS) / 1000);
      return { measureMixedRate, meter };
    };
    const small = await startWarmedService(FEW_USERS);
    const large = await startWarmedService(MANY_USERS);
    const result = await compareWithBaseline(bench, {
      measureBaseline: small.measureMixedRate,
      measure: large.measureMixedRate,
    });
    return { ...result, unit: 'requests/s', cpuMsPerRequest: large.meter.perRequest() };
  },
};
