/**
 * The `box.delay` benchmark: measures how long the loads of `storage.delay` delay the accounts API of a box (the
 * single-host deployment), whose services share one event loop.
 */

import { join } from 'node:path';
import { createAccountsClient } from '../../../app/client/client.ts';
import type { Benchmark } from '../benchmark.ts';
import { BENCH_PASSWORD } from '../hawk-accounts.ts';
import { buildUploadBodies, uploadAll } from '../storage/first-sync.ts';
import {
  compareWithLargeUpload,
  createLoads,
  type Delays,
  fillHeavyUser,
  measureBystanderLatency,
} from '../storage/heavy-user.ts';
import type { Workbench } from '../workbench.ts';
import { startRelease } from './start.ts';
import { createSyncUser } from './sync-user.ts';

export const boxDelay: Benchmark = {
  name: 'box.delay',
  targetRatio: 4.8,
  lowerIsBetter: true,
  run: (bench) => compareWithLargeUpload(bench, measureLoads),
};

async function measureLoads(bench: Workbench): Promise<Delays> {
  const { url, dataFolder, stop, startAgain } = await startRelease(bench);
  const { uid, storage } = await createSyncUser(url);
  // The first upload creates the user in Sync storage.
  await uploadAll(storage, uid, buildUploadBodies(1));
  await stop();
  const heavyUser = { file: join(dataFolder, 'records.sqlite'), uid };
  fillHeavyUser(bench, heavyUser);
  await startAgain();
  const client = createAccountsClient({ url, retriesMax: 0 });
  const bystander = { email: 'bystander@example.org', password: BENCH_PASSWORD, preVerified: true };
  const { sessionToken } = await client.createAccount(bystander);
  const poll = () => client.emailStatus(sessionToken);
  // The first poll compiles code on both sides.
  await poll();
  const details: string[] = [];
  let longestMs = 0;
  for (const [name, load] of Object.entries(createLoads(bench, storage, heavyUser))) {
    bench.progress(name);
    const maxLatencyMs = await measureBystanderLatency(bench, load, poll);
    details.push(`${name}: ${maxLatencyMs.toFixed(0)} ms`);
    longestMs = Math.max(longestMs, maxLatencyMs);
  }
  return { longestMs, details };
}
