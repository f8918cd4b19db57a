/** Measures what the password history costs the uploads that it does not record. */

import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import { createCpuMeter } from '../cpu-time.ts';
import type { Workbench } from '../workbench.ts';
import { startStorage } from './environment.ts';
import { INCREMENTAL_RECORDS, measureRate, recordsOf, USERS, userIds, type Workload } from './workloads.ts';

/** Linux counts CPU time in steps of 10 ms, so a sample must be long. */
const SAMPLE_MS = 2000;
const HISTORY_TTL_SECONDS = 5_184_000;
const TABS_TTL_SECONDS = 1_814_400;
/** A device uploads all its tabs as one record. */
const TABS_BYTES = 8000;

/** Compares the CPU time of uploads of tabs and history with that of a service without a password history. */
export const storagePasswordHistory: Benchmark = {
  name: 'storage.password-history',
  targetRatio: 1.1,
  lowerIsBetter: true,
  run: async (bench) => {
    const measureBaseline = await startMeasuring(bench, { SYNCSTORAGE_PASSWORD_HISTORY_DAYS: '0' });
    const measure = await startMeasuring(bench, { SYNCSTORAGE_PASSWORD_HISTORY_DAYS: '30' });
    return { ...(await compareWithBaseline(bench, { measureBaseline, measure })), unit: 'CPU µs/upload' };
  },
};

/** Starts and warms up a service. @returns a function that measures its CPU time per upload, in µs */
async function startMeasuring(bench: Workbench, settings: Readonly<Record<string, string>>) {
  const users = bench.count(USERS);
  const storage = await startStorage(bench, { users, recordsEach: INCREMENTAL_RECORDS, settings });
  const upload = (uid: number, collection: string, records: readonly object[]) =>
    storage.request('POST', uid, `/storage/${collection}?batch=true&commit=true`, JSON.stringify(records));
  // Two rounds with different payloads, so that every upload changes its records.
  const ready = ['a', 'b'].flatMap((round) =>
    userIds(users).flatMap((uid) => {
      const visits = recordsOf(uid, INCREMENTAL_RECORDS).map(({ id, payload, sortindex }) => {
        return { id, payload: payload + round, sortindex, ttl: HISTORY_TTL_SECONDS };
      });
      const tabs = { id: 'device', payload: round.repeat(TABS_BYTES), ttl: TABS_TTL_SECONDS };
      return [upload(uid, 'history', visits), upload(uid, 'tabs', [tabs])];
    }),
  );
  const workload: Workload = { url: storage.url, method: 'POST', ready, sampleMs: SAMPLE_MS };
  await measureRate(bench, workload);
  return async () => {
    const meter = createCpuMeter(storage.services);
    await measureRate(bench, workload, meter);
    return Number(meter.perRequest()['syncstorage']) * 1000;
  };
}
