/** Benchmarks of the memory that a box (the single-host deployment) uses in one process, when idle and at its peak. */

import { setTimeout as wait } from 'node:timers/promises';
import { createAccountsClient } from '../../../app/client/client.ts';
import type { Benchmark } from '../benchmark.ts';
import { BENCH_PASSWORD, createHawkAccounts } from '../hawk-accounts.ts';
import { measureTreeMemory, measureTreePeak, measureTreeRss } from '../memory.ts';
import { buildUploadBodies, readAll, readPages, uploadAll } from '../storage/first-sync.ts';
import { createMemoryLimit } from './memory-limit.ts';
import { startRelease } from './start.ts';
import { createSyncUser } from './sync-user.ts';

const IDLE_MS = 5000;
const SYNC_RECORDS = 100;
const LIMIT_MB = 256;
const LOGINS = 4;
const FIRST_SYNC_RECORDS = 10_000;

/** PSS of the idle process tree after a login and a sync. */
export const boxMemory: Benchmark = {
  name: 'box.memory',
  targetRatio: 150,
  lowerIsBetter: true,
  run: async (bench) => {
    const { url, pid } = await startRelease(bench);
    const { uid, storage } = await createSyncUser(url);
    await uploadAll(storage, uid, buildUploadBodies(bench.count(SYNC_RECORDS)));
    await readAll(storage, uid);
    await wait(bench.ms(IDLE_MS));
    const value = await measureTreeMemory(pid);
    const details = [
      `with all pages that other Node processes share (RSS): ${(await measureTreeRss(pid)).toFixed(0)} MB`,
    ];
    return { value, baseline: 1, ratio: value, unit: 'MB', details };
  },
};

/** Peak RSS during a first sync, while four users keep logging in. It fails if the box exceeds a real memory limit. */
export const boxPeak: Benchmark = {
  name: 'box.peak',
  targetRatio: LIMIT_MB,
  lowerIsBetter: true,
  run: async (bench) => {
    const limit = await createMemoryLimit(bench, LIMIT_MB);
    const { url, pid } = await startRelease(bench, limit?.wrapper);
    const accounts = await createHawkAccounts(url, LOGINS);
    const { uid, storage } = await createSyncUser(url);
    const records = bench.count(FIRST_SYNC_RECORDS);
    const bodies = buildUploadBodies(records);
    let [logins, isSynced] = [0, false];
    const syncing = uploadAll(storage, uid, bodies)
      .then(() => readPages(storage, uid))
      .finally(() => {
        isSynced = true;
      });
    const client = createAccountsClient({ url, retriesMax: 0 });
    const keepLoggingIn = async ({ email }: { email: string }) => {
      for (; !isSynced; logins += 1) await client.login({ email, password: BENCH_PASSWORD });
    };
    const [downloaded] = await Promise.all([syncing, ...accounts.map(keepLoggingIn)]);
    if (downloaded.length !== records)
      throw new Error(`uploaded ${records} records, but got ${downloaded.length} back`);
    if (await limit?.countKills()) throw new Error(`a process of the box was killed at the limit of ${LIMIT_MB} MB`);
    const value = await measureTreePeak(pid);
    const conditions =
      limit === undefined
        ? 'no memory cgroup could be created, so the box may have hashed more passwords at once than under the limit'
        : `the box survived a cgroup limit of ${LIMIT_MB} MB`;
    return { value, baseline: 1, ratio: value, unit: 'MB', details: [`${logins} logins; ${conditions}`] };
  },
};
