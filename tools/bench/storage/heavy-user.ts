/**
 * What `storage.delay` and `box.delay` share: one user's most expensive Sync storage requests, the measurement of how
 * long they delay another user (the bystander), and its baseline.
 */

import { DatabaseSync } from 'node:sqlite';
import { setTimeout as wait } from 'node:timers/promises';
import { LIMITS } from '../../../app/services/syncstorage/limits.ts';
import type { BenchResult } from '../benchmark.ts';
import type { Workbench } from '../workbench.ts';
import { startSqliteBaseline } from '../workers.ts';
import { send, sendOk, type UserRequest } from './client.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { fillCollection } from './fill-records.ts';

const LONG_COLLECTION_RECORDS = 300_000;
const BYSTANDER_PAUSE_MS = 5;
const CONCURRENT_UPLOADS = 10;
/**
 * How long to keep measuring after a load's last response. The service may still be running a SQLite checkpoint or
 * finishing a batch commit.
 */
const SETTLE_MS = 1500;
/** About the size of the largest upload. */
const BASELINE_RECORDS = 3500;
const BASELINE_MS = 2000;

type Load = () => Promise<unknown>;

interface HeavyUser {
  /** Path of the SQLite database. */
  readonly file: string;
  readonly uid: number;
}

export interface Delays {
  /** The bystander's highest latency over all loads. */
  readonly longestMs: number;
  readonly details: readonly string[];
}

/** Compares the longest delay with the time that bare SQLite takes for one large upload. */
export async function compareWithLargeUpload(
  bench: Workbench,
  measureLoads: (bench: Workbench) => Promise<Delays>,
): Promise<BenchResult> {
  const baselineWorker = startSqliteBaseline(bench);
  const work = { file: `${bench.folder}/bare-delay.sqlite`, users: 1, records: bench.count(BASELINE_RECORDS) };
  const measureBaseline = async () =>
    1000 / (await baselineWorker.run({ ...work, ms: bench.ms(BASELINE_MS) })).perSecond;
  const before = await measureBaseline();
  // The loads take minutes, so they run once.
  const { longestMs, details } = await measureLoads(bench);
  const baseline = (before + (await measureBaseline())) / 2;
  return { value: longestMs, baseline, ratio: longestMs / baseline, unit: 'ms', details };
}

/** Stores the records that the loads expect. The user must exist, and the service must not be running. */
export function fillHeavyUser(bench: Workbench, { file, uid }: HeavyUser): void {
  fillCollection(file, { uid, name: 'long', records: bench.count(LONG_COLLECTION_RECORDS) });
}

/**
 * Returns the heavy user's loads by name. Their order matters, because later loads use the records of earlier loads.
 */
export function createLoads(
  bench: Workbench,
  service: StorageEndpoint,
  { file, uid }: HeavyUser,
): Readonly<Record<string, Load>> {
  const sendAsHeavyUser = (method: UserRequest['method'], path: string, records?: readonly object[]) =>
    sendOk(service, {
      uid,
      method,
      path,
      ...(records === undefined ? {} : { body: JSON.stringify(records) }),
    });
  const uploadsPerBatch = bench.count(LIMITS.max_total_records / LIMITS.max_post_records);
  const uploadBatch = async (name: string, recordsEach: number) => {
    const payload = 'x'.repeat(Math.floor(LIMITS.max_post_bytes / recordsEach) - 30);
    // `batch=true` starts a batch. The response contains the batch id for the following uploads.
    let batch = 'true';
    for (let upload = 0; upload < uploadsPerBatch; upload += 1) {
      const records = Array.from({ length: recordsEach }, (_, index) => ({ id: `${index}-${upload}`, payload }));
      const { bodyStart } = await sendAsHeavyUser('POST', `/storage/${name}?batch=${batch}`, records);
      batch = /"batch":"([^"]+)"/.exec(bodyStart)?.[1] ?? '';
    }
    await sendAsHeavyUser('POST', `/storage/${name}?batch=${batch}&commit=true`, []);
  };
  const largeIds = Array.from({ length: uploadsPerBatch }, (_, upload) => `0-${upload}`);
  // Build the large bodies in advance, so that building them does not inflate the latency that this process measures.
  const manyIdsBody = Buffer.from(
    JSON.stringify(Array.from({ length: bench.count(170_000) }, (_, index) => ({ id: index.toString(16) }))),
  );
  const nestedBody = Buffer.from('['.repeat(bench.count(1_300_000)) + ']'.repeat(bench.count(1_300_000)));
  const flood = (body: Buffer) =>
    Promise.all(
      Array.from({ length: bench.count(CONCURRENT_UPLOADS) }, () =>
        send(service, { uid, method: 'POST', path: '/storage/forms', body }),
      ),
    );
  return {
    'no load': async () => undefined,
    'batch of 10,000 records and 250 MiB': () => uploadBatch('many', LIMITS.max_post_records),
    'batch of 100 records of 2.5 MiB, during a backup': async () => {
      // An open read transaction simulates the backup.
      using snapshot = new DatabaseSync(file, { readOnly: true });
      snapshot.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
      await uploadBatch('large', 1);
    },
    'new sortindex for those 100': () =>
      sendAsHeavyUser(
        'POST',
        '/storage/large',
        largeIds.map((id) => ({ id, sortindex: 1 })),
      ),
    'reading those 100 by id': () => sendAsHeavyUser('GET', `/storage/large?full=1&ids=${largeIds}`),
    'deleting those 100 by id': () => sendAsHeavyUser('DELETE', `/storage/large?ids=${largeIds}`),
    'lists and counts of 300,000 records': async () => {
      for (const query of ['full=1', 'sort=index&older=1', 'offset=299999', 'limit=299999'])
        await sendAsHeavyUser('GET', `/storage/long?${query}`);
      await sendAsHeavyUser('GET', '/info/collection_counts');
    },
    '10 uploads of 170,000 ids': () => flood(manyIdsBody),
    '10 uploads nested 1,300,000 deep': () => flood(nestedBody),
    'deleting everything, then the largest batch again': async () => {
      await sendAsHeavyUser('DELETE', '/storage');
      await uploadBatch('many', LIMITS.max_post_records);
    },
  };
}

/**
 * Repeats the bystander's request during a load and shortly after it.
 * @param request receives the number of earlier requests
 * @returns the highest latency in ms
 */
export async function measureBystanderLatency(
  bench: Workbench,
  load: Load,
  request: (count: number) => Promise<unknown>,
): Promise<number> {
  let maxLatencyMs = 0;
  let isDone = false;
  const runBystander = async () => {
    for (let count = 0; !isDone; count += 1) {
      const startedAt = performance.now();
      await request(count);
      maxLatencyMs = Math.max(maxLatencyMs, performance.now() - startedAt);
      await wait(BYSTANDER_PAUSE_MS);
    }
  };
  const loading = load()
    .then(() => wait(bench.ms(SETTLE_MS)))
    .finally(() => {
      isDone = true;
    });
  await Promise.all([runBystander(), loading]);
  return maxLatencyMs;
}
