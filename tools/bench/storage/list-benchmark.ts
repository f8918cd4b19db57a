/** The `storage.list` benchmark: checks that the cost of listing a Sync collection grows linearly with its size. */

import { type Benchmark, type RoundsResult, repeatRounds } from '../benchmark.ts';
import { readCpuMs } from '../cpu-time.ts';
import { sendOk } from './client.ts';
import { type StorageUnderTest, startStorage } from './environment.ts';
import { fillCollection } from './fill-records.ts';

const SHORT_COLLECTION_RECORDS = 30_000;
const SIZE_FACTOR = 10;
const UID = 1;
/**
 * The query strings to measure. The last query matches no record. The time filters of the other queries match every
 * record.
 */
const QUERIES = [
  'full=1',
  'full=1&sort=oldest&newer=1',
  'full=1&sort=index',
  'full=1&sort=newest&newer=1&older=9999999999&limit=1000',
  'sort=newest&older=9999999999',
  'sort=index&newer=1&limit=1000',
  'sort=oldest&offset=1000',
  'sort=index&older=1',
];

/**
 * Compares the CPU time to list 300,000 records with the CPU time to list 30,000, and reports the query with the worst
 * ratio.
 */
export const storageList: Benchmark = {
  name: 'storage.list',
  targetRatio: 12,
  lowerIsBetter: true,
  run: async (bench) => {
    const records = bench.count(SHORT_COLLECTION_RECORDS);
    const service = await startStorage(bench, {
      users: 1,
      recordsEach: 1,
      fill: (file) => {
        fillCollection(file, { uid: UID, name: 'short', records });
        fillCollection(file, { uid: UID, name: 'long', records: records * SIZE_FACTOR });
      },
    });
    const { pid } = service.services.process('syncstorage');
    const measureCpuMs = async (path: string, repetitions: number) => {
      const before = await readCpuMs(pid);
      for (let repetition = 0; repetition < repetitions; repetition += 1) await readAllPages(service, path);
      // CPU time has a resolution of 10 ms, so a smoke test may measure 0. Use at least 1 to keep the ratio finite.
      return Math.max(1, (await readCpuMs(pid)) - before) / repetitions;
    };
    const results: (RoundsResult & { query: string })[] = [];
    for (const query of QUERIES) {
      bench.progress(query);
      // Warm up.
      await readAllPages(service, `/storage/short?${query}`);
      const result = await repeatRounds(bench, async () => ({
        baseline: await measureCpuMs(`/storage/short?${query}`, SIZE_FACTOR),
        value: await measureCpuMs(`/storage/long?${query}`, 1),
      }));
      results.push({ ...result, query });
    }
    const worst = results.reduce((a, b) => (b.ratio > a.ratio ? b : a));
    const details = results.map(
      (result) =>
        `${result.query}: ${result.baseline.toFixed(0)} and ${result.value.toFixed(0)} ms, ${result.ratio.toFixed(1)} times`,
    );
    return { ...worst, unit: 'ms of CPU', details };
  },
};

async function readAllPages(service: StorageUnderTest, path: string): Promise<void> {
  for (let offset: string | undefined = ''; offset !== undefined;) {
    const page: string = offset === '' ? path : `${path}&offset=${offset}`;
    offset = (await sendOk(service, { uid: UID, method: 'GET', path: page })).nextOffset;
  }
}
