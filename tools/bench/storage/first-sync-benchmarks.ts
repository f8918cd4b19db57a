/** Benchmarks of a large first sync: its duration, its memory use, and the delay that it causes for other users. */

import { setTimeout as wait } from 'node:timers/promises';
import { median } from '../../loadtest/median.ts';
import { type Benchmark, repeatRounds } from '../benchmark.ts';
import { measureTreeMemory } from '../memory.ts';
import { readLoopDelay } from '../read-loop-delay.ts';
import { startSqliteBaseline } from '../workers.ts';
import { startStorage } from './environment.ts';
import { buildUploadBodies, readAll, uploadAll } from './first-sync.ts';

const RECORDS = 30_000;
const UPLOAD_RECORDS = 100;
const CONCURRENT_SYNCS = 10;
const MEMORY_POLL_MS = 50;

/** Compares the upload time with writing the same records directly to SQLite. */
export const storageFirstSync: Benchmark = {
  name: 'storage.first-sync',
  targetRatio: 4,
  lowerIsBetter: true,
  run: async (bench) => {
    const service = await startStorage(bench, { users: 1, recordsEach: 1, reportsDelay: true });
    const baselineWorker = startSqliteBaseline(bench);
    const bodies = buildUploadBodies(bench.count(RECORDS));
    const samples: { uploadStallMs: number; readSeconds: number; readStallMs: number }[] = [];
    const result = await repeatRounds(bench, async () => {
      const round = samples.length;
      const uid = 100 + round;
      const work = { users: bodies.length, records: UPLOAD_RECORDS, file: `${bench.folder}/bare-${round}.sqlite` };
      const baseline = bodies.length / (await baselineWorker.run(work)).perSecond;
      const longestStall = async () => (await readLoopDelay(service.services.process('syncstorage'))).longest;
      // Each call reports the delay since the previous call, so this one only resets the measurement.
      await longestStall();
      const value = await measureSeconds(() => uploadAll(service, uid, bodies));
      const uploadStallMs = await longestStall();
      const readSeconds = await measureSeconds(() => readAll(service, uid));
      samples.push({ uploadStallMs, readSeconds, readStallMs: await longestStall() });
      return { value, baseline };
    });
    const medianOf = (name: keyof (typeof samples)[number]) => median(samples.map((sample) => sample[name]));
    return {
      ...result,
      unit: 's',
      details: [
        `longest event loop delay during the upload: ${medianOf('uploadStallMs').toFixed(0)} ms`,
        `download in one response: ${medianOf('readSeconds').toFixed(1)} s, longest event loop delay ${medianOf('readStallMs').toFixed(0)} ms`,
      ],
    };
  },
};

/** Peak memory during simultaneous first syncs. */
export const storageMemory: Benchmark = {
  name: 'storage.memory',
  targetRatio: 90,
  lowerIsBetter: true,
  run: async (bench) => {
    const service = await startStorage(bench, { users: 1, recordsEach: 1 });
    const { pid } = service.services.process('syncstorage');
    const bodies = buildUploadBodies(bench.count(RECORDS));
    const initialMb = await measureTreeMemory(pid);
    let value = initialMb;
    let isDone = false;
    const trackPeakMemory = async () => {
      for (; !isDone; await wait(MEMORY_POLL_MS)) value = Math.max(value, await measureTreeMemory(pid));
    };
    const syncs = Array.from({ length: CONCURRENT_SYNCS }, (_, index) => uploadAll(service, 100 + index, bodies));
    const tracking = trackPeakMemory();
    await Promise.all(syncs);
    isDone = true;
    await tracking;
    return { value, baseline: 1, ratio: value, unit: 'MB', details: [`${initialMb.toFixed(0)} MB before`] };
  },
};

async function measureSeconds(run: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await run();
  return (performance.now() - startedAt) / 1000;
}
