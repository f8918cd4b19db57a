/** The everyday requests of the Sync storage benchmarks, and the measurement of their rate. */

import { generateRecords } from '../../loadtest/sample-records.ts';
import { type BenchResult, compareWithBaseline } from '../benchmark.ts';
import { type CpuMeter, createCpuMeter } from '../cpu-time.ts';
import type { LoadReport, PresignedRequest } from '../generator.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, startGenerator } from '../workers.ts';
import type { StorageEndpoint } from './endpoint.ts';
import type { StorageUnderTest } from './environment.ts';
import { uploadAll } from './first-sync.ts';

export const USERS = 100;
export const BATCH_RECORDS = 100;
/** The size of a typical incremental upload, after visiting a few pages. */
export const INCREMENTAL_RECORDS = 10;
export const CONNECTIONS = 10;
/** Enough to keep a server busy while some of its requests wait for the database. */
export const BUSY_CONNECTIONS = 64;
export const SAMPLE_MS = 700;

export interface Workload {
  readonly url: string;
  readonly method: 'GET' | 'POST';
  /** The pre-signed requests, which the load generator sends round-robin. */
  readonly ready: readonly PresignedRequest[];
  /** The duration of one measurement. @default SAMPLE_MS */
  readonly sampleMs?: number;
  /** @default CONNECTIONS */
  readonly connections?: number;
}

export const userIds = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

/** The records that `uploadWorkload` sends for a user. */
export const recordsOf = (uid: number, count: number) => generateRecords(uid * count, count);

export function readWorkload<Storage extends StorageEndpoint>(storage: Storage, users: number): Workload & Storage {
  const signedRequests = userIds(users).map((uid) => storage.request('GET', uid, '/info/collections'));
  return { ...storage, method: 'GET', ready: signedRequests };
}

export function uploadWorkload<Storage extends StorageEndpoint>(
  storage: Storage,
  users: number,
  records: number,
): Workload & Storage {
  const signedRequests = userIds(users).map((uid) => {
    const body = JSON.stringify(recordsOf(uid, records));
    return storage.request('POST', uid, '/storage/history?batch=true&commit=true', body);
  });
  return { ...storage, method: 'POST', ready: signedRequests };
}

export async function compareWorkload(
  bench: Workbench,
  measureBaseline: () => Promise<number>,
  workload: Workload & Pick<StorageUnderTest, 'services'>,
): Promise<Omit<BenchResult, 'unit'>> {
  // Warm up the service.
  await measureRate(bench, workload);
  const meter = createCpuMeter(workload.services);
  const result = await compareWithBaseline(bench, {
    measureBaseline,
    measure: () => measureRate(bench, workload, meter),
  });
  return { ...result, cpuMsPerRequest: meter.perRequest() };
}

/** @returns responses per second */
export async function measureRate(bench: Workbench, workload: Workload, meter?: CpuMeter): Promise<number> {
  return (await measureLoad(bench, workload, meter)).perSecond;
}

/** @throws unless every response was 200 */
export async function measureLoad(
  bench: Workbench,
  { url, method, ready: signedRequests, sampleMs = SAMPLE_MS, connections = CONNECTIONS }: Workload,
  meter?: CpuMeter,
): Promise<LoadReport> {
  const generator = bench.shared(startGenerator);
  const load = {
    url,
    method,
    ready: signedRequests,
    path: '',
    signers: [],
    connections,
    ms: bench.ms(sampleMs),
  };
  const report = await (meter === undefined ? generator.run(load) : meter.during(() => generator.run(load)));
  checkedRate(report);
  return report;
}

/** Sends each upload of `uploadWorkload` once, so that all measured uploads replace records instead of adding them. */
export async function uploadOnce(storage: StorageEndpoint, users: number, records: number): Promise<void> {
  for (const uid of userIds(users)) await uploadAll(storage, uid, [JSON.stringify(recordsOf(uid, records))]);
}
