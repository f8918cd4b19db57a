/** The `storage.list` benchmark: checks that the cost of listing a Sync collection grows linearly with its size. */

import { type BenchRow, median } from '../bench-row.ts';
import { cpuTimeOf } from '../cpu-time.ts';
import { sendOk } from './client.ts';
import { type StorageService, startStorage } from './environment.ts';
import { fillCollection } from './fill-records.ts';

const SHORT = 30_000;
const TIMES_LONGER = 10;
const ROUNDS = 3;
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
export const storageList: BenchRow = {
  name: 'storage.list',
  targetRatio: 12,
  lowerIsBetter: true,
  run: async (bench) => {
    const records = bench.count(SHORT);
    const service = await startStorage(bench, {
      users: 1,
      recordsEach: 1,
      fill: (file) => {
        fillCollection(file, { uid: UID, name: 'short', records });
        fillCollection(file, { uid: UID, name: 'long', records: records * TIMES_LONGER });
      },
    });
    const { pid } = service.services.process('syncstorage');
    const cpuMsOf = async (path: string, times: number) => {
      const before = await cpuTimeOf(pid);
      for (let time = 0; time < times; time += 1) await readAllPages(service, path);
      // CPU time has a resolution of 10 ms, so a smoke test may measure 0. Use at least 1 to keep the ratio finite.
      return Math.max(1, (await cpuTimeOf(pid)) - before) / times;
    };
    const results: { query: string; value: number; baseline: number; ratio: number }[] = [];
    for (const query of QUERIES) {
      bench.progress(query);
      // Warm up.
      await readAllPages(service, `/storage/short?${query}`);
      const [shorts, longs]: [number[], number[]] = [[], []];
      for (let round = 0; round < bench.rounds(ROUNDS); round += 1) {
        shorts.push(await cpuMsOf(`/storage/short?${query}`, TIMES_LONGER));
        longs.push(await cpuMsOf(`/storage/long?${query}`, 1));
      }
      results.push({ query, value: median(longs), baseline: median(shorts), ratio: median(longs) / median(shorts) });
    }
    const { value, baseline, ratio } = results.reduce((worst, one) => (one.ratio > worst.ratio ? one : worst));
    const details = results.map(
      (one) => `${one.query}: ${one.baseline.toFixed(0)} and ${one.value.toFixed(0)} ms, ${one.ratio.toFixed(1)} times`,
    );
    return { value, baseline, ratio, unit: 'ms of CPU', details };
  },
};

async function readAllPages(service: StorageService, path: string): Promise<void> {
  for (let offset: string | undefined = ''; offset !== undefined; ) {
    const page: string = offset === '' ? path : `${path}&offset=${offset}`;
    offset = (await sendOk(service, { uid: UID, method: 'GET', path: page })).nextOffset;
  }
}
