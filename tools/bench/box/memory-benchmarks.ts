/** Benchmarks of the memory that a box (the single-host deployment) uses in one process, when idle and at its peak. */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { createAccountsClient } from '../../../app/client/client.ts';
import { waitWhile } from '../../waiting.ts';
import type { Benchmark } from '../benchmark.ts';
import { BENCH_PASSWORD, createHawkAccounts } from '../hawk-accounts.ts';
import { measureDescendants, measureTreeMemory, measureTreePeak, measureTreeRss } from '../memory.ts';
import { fillCollection } from '../storage/fill-records.ts';
import { buildUploadBodies, readAll, readPages, uploadAll } from '../storage/first-sync.ts';
import { createMemoryLimit } from './memory-limit.ts';
import { startRelease } from './start.ts';
import { createSyncUser } from './sync-user.ts';

const IDLE_MS = 5000;
const SYNC_RECORDS = 100;
const LIMIT_MB = 256;
const LOGINS = 4;
const FIRST_SYNC_RECORDS = 10_000;
/** The data to back up: about 20 MB for each user. */
const STORED_USERS = 20;
const STORED_RECORDS_EACH = 25_000;
const BACKUP_START = { timeoutMs: 60_000, intervalMs: 50 };
const SAMPLE_EVERY_MS = 20;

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

/**
 * Peak memory during a backup and a first sync, while four users keep logging in: the box's peak RSS, plus the peak of
 * what the backup's process does not share with it. It fails if the box exceeds a real memory limit.
 *
 * The limit needs a memory cgroup (v1, usually as root). Without it, the box hashes two passwords at once instead of
 * one, which adds 64 MB. Profile on the EPYC host: the box peaks at 205 MB, and the backup adds 44 MB of anonymous
 * memory. The rest of the backup's RSS of 141 MB is mapped files, mainly the Node binary.
 */
export const boxPeak: Benchmark = {
  name: 'box.peak',
  targetRatio: LIMIT_MB,
  lowerIsBetter: true,
  run: async (bench) => {
    const limit = await createMemoryLimit(bench, LIMIT_MB);
    const { url, dataFolder, stop, startAgain } = await startRelease(bench, limit?.wrapper);
    const accounts = await createHawkAccounts(url, LOGINS);
    const { uid, storage } = await createSyncUser(url);
    await stop();
    const recordsFile = join(dataFolder, 'records.sqlite');
    for (let user = 1; user <= bench.count(STORED_USERS); user += 1)
      fillCollection(recordsFile, { uid: uid + user, name: 'history', records: bench.count(STORED_RECORDS_EACH) });
    const storedMb = (await stat(recordsFile)).size / 2 ** 20;
    const records = bench.count(FIRST_SYNC_RECORDS);
    const bodies = buildUploadBodies(records);
    const backupFolder = `${dataFolder}-backups`;
    // The first backup is due at once.
    const { pid } = await startAgain(['--backups', backupFolder]);
    await waitWhile(BACKUP_START, async () =>
      (await readdir(backupFolder)).length > 0 ? undefined : 'no backup runs',
    );

    let logins = 0;
    let isDone = false;
    const syncing = uploadAll(storage, uid, bodies).then(() => readPages(storage, uid));
    const work = Promise.all([syncing, watchBackup(pid, backupFolder)]).finally(() => {
      isDone = true;
    });
    const client = createAccountsClient({ url, retriesMax: 0 });
    const keepLoggingIn = async ({ email }: { email: string }) => {
      for (; !isDone; logins += 1) await client.login({ email, password: BENCH_PASSWORD });
    };
    const [[downloaded, backup]] = await Promise.all([work, ...accounts.map(keepLoggingIn)]);
    if (downloaded.length !== records)
      throw new Error(`uploaded ${records} records, but got ${downloaded.length} back`);
    if (await limit?.countKills()) throw new Error(`a process of the box was killed at the limit of ${LIMIT_MB} MB`);
    const boxMb = await measureTreePeak(pid);
    const value = boxMb + backup.anonymous;
    const conditions =
      limit === undefined
        ? 'no memory cgroup could be created, so the box may have hashed more passwords at once than under the limit'
        : `the box survived a cgroup limit of ${LIMIT_MB} MB`;
    const details = [
      `${logins} logins; ${conditions}`,
      `the box had ${boxMb.toFixed(0)} MB; the backup of ${storedMb.toFixed(0)} MB added ${backup.anonymous.toFixed(0)} MB, and had an RSS of ${backup.rss.toFixed(0)} MB`,
    ];
    return { value, baseline: 1, ratio: value, unit: 'MB', details };
  },
};

/** Samples the memory of the box's children until the running backup has ended. @returns the peaks, in MB */
async function watchBackup(pid: number, folder: string): Promise<{ rss: number; anonymous: number }> {
  const peak = { rss: 0, anonymous: 0 };
  while ((await readdir(folder)).some((name) => name.startsWith('.'))) {
    const { rss, anonymous } = await measureDescendants(pid);
    peak.rss = Math.max(peak.rss, rss);
    peak.anonymous = Math.max(peak.anonymous, anonymous);
    await wait(SAMPLE_EVERY_MS);
  }
  if ((await readdir(folder)).length === 0) throw new Error('the backup failed, or was killed at the memory limit');
  return peak;
}
