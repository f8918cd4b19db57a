/**
 * The `storage.delay` benchmark: measures how long one user's most expensive Sync storage requests delay another user,
 * the bystander.
 */

import type { Benchmark } from '../benchmark.ts';
import { readLoopDelay } from '../read-loop-delay.ts';
import type { Workbench } from '../workbench.ts';
import { sendOk } from './client.ts';
import { startStorage } from './environment.ts';
import {
  compareWithLargeUpload,
  createLoads,
  type Delays,
  fillHeavyUser,
  measureBystanderLatency,
} from './heavy-user.ts';

const HEAVY_UID = 1;
const BYSTANDER_UID = 2;

export const storageDelay: Benchmark = {
  name: 'storage.delay',
  targetRatio: 4.8,
  lowerIsBetter: true,
  run: (bench) => compareWithLargeUpload(bench, measureLoads),
};

async function measureLoads(bench: Workbench): Promise<Delays> {
  const fill = (file: string) => fillHeavyUser(bench, { file, uid: HEAVY_UID });
  const service = await startStorage(bench, { users: 2, recordsEach: 1, fill, reportsDelay: true });
  const writeOrRead = (count: number) => {
    const write = { method: 'POST', path: '/storage/tabs', body: `[{"id":"a","payload":"${count}"}]` } as const;
    const read = { method: 'GET', path: '/info/collections' } as const;
    return sendOk(service, { uid: BYSTANDER_UID, ...(count % 2 === 0 ? write : read) });
  };
  const storageProcess = service.services.process('syncstorage');
  const details: string[] = [];
  let longestMs = 0;
  for (const [name, load] of Object.entries(createLoads(bench, service, { file: service.file, uid: HEAVY_UID }))) {
    bench.progress(name);
    // Reset the service's event loop statistics.
    await readLoopDelay(storageProcess, { withCpu: true });
    const maxLatencyMs = await measureBystanderLatency(bench, load, writeOrRead);
    const { longest: loopDelayMs, longestCpu } = await readLoopDelay(storageProcess);
    details.push(
      `${name}: ${maxLatencyMs.toFixed(0)} ms; longest event loop delay ${loopDelayMs.toFixed(0)} ms, ${longestCpu.toFixed(0)} ms of CPU`,
    );
    longestMs = Math.max(longestMs, maxLatencyMs);
  }
  return { longestMs, details };
}
