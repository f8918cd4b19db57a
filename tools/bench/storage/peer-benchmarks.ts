/** Compares the Sync storage service with a peer: a running syncstorage-rs that uses the same MySQL server. */

import { randomInt } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { readConfig, secretReference, text } from '../../../app/platform/config.ts';
import { readJsonSecret, readSecret } from '../../../app/platform/secrets.ts';
import { mysqlLoginSchema, mysqlUrl } from '../../../app/storage/mysql/login.ts';
import { median } from '../../loadtest/median.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import type { Workbench } from '../workbench.ts';
import { createEndpoint, type StorageEndpoint } from './endpoint.ts';
import { startStorage } from './environment.ts';
import { uploadUsers } from './fill-records.ts';
import { buildUploadBodies, readPages, sendRequest, uploadAll } from './first-sync.ts';
import { createDatabase } from './mysql-database.ts';
import { assertSameRecords, COLLECTION_NAMES, generateRecords } from './records.ts';
import {
  BATCH_RECORDS,
  CONNECTIONS,
  compareWorkload,
  measureRate,
  readWorkload,
  recordsOf,
  USERS,
  uploadOnce,
  uploadWorkload,
  userIds,
  type Workload,
} from './workloads.ts';

/** Long enough for a slow server to complete several uploads on each connection. */
const SAMPLE_MS = 2000;
const FIRST_SYNC_RECORDS = 10_000;
/** Still more than one page. */
const BRIEF_FIRST_SYNC_RECORDS = 1100;
const FIRST_SYNC_ROUNDS = 5;

const peerUrl = text('http://HOST:PORT, with a port other than 80', (value) =>
  /^http:\/\/[\w.-]+:(?!80$)\d+$/.test(value),
);

const SETTINGS = z.strictObject({
  BENCH_PEER_URL: peerUrl,
  BENCH_PEER_TOKEN_URL: peerUrl.optional(),
  BENCH_PEER_TOKEN_KEY: secretReference.optional(),
  BENCH_PEER_SECRET: secretReference,
  BENCH_PEER_MYSQL_URL: mysqlUrl,
  BENCH_PEER_MYSQL_SECRET: secretReference,
});

const COMPARISON = {
  targetRatio: 1.5,
  missing: () =>
    process.env['BENCH_PEER_URL']
      ? []
      : ['a syncstorage-rs at BENCH_PEER_URL (see docs/development/peer-benchmarks.md)'],
};

const peerRead: Benchmark = {
  ...COMPARISON,
  name: 'peer.read',
  run: async (bench) => {
    const { ours, peer, users } = await bench.shared(startBoth);
    const result = await compareRates(bench, (server) => readWorkload(server, users));
    for (const server of [ours, peer]) for (const uid of userIds(users)) await assertCollections(server, uid);
    return { ...result, unit: 'requests/s' };
  },
};

const peerWrite: Benchmark = {
  ...COMPARISON,
  name: 'peer.write',
  run: async (bench) => {
    const { ours, peer, users } = await bench.shared(startBoth);
    for (const server of [ours, peer]) await uploadOnce(server, users, BATCH_RECORDS);
    const result = await compareRates(bench, (server) => uploadWorkload(server, users, BATCH_RECORDS));
    for (const uid of userIds(users)) {
      const expected = [...generateRecords(0, 1), ...recordsOf(uid, BATCH_RECORDS)];
      for (const server of [ours, peer]) assertSameRecords(server.url, await readPages(server, uid), expected);
    }
    return { ...result, unit: 'batches/s' };
  },
};

/** One device of a new user uploads its records in one batch, and another downloads them. */
const peerFirstSync: Benchmark = {
  ...COMPARISON,
  name: 'peer.first-sync',
  run: async (bench) => {
    const { ours, peer } = await bench.shared(startBoth);
    const records = bench.isBrief ? BRIEF_FIRST_SYNC_RECORDS : FIRST_SYNC_RECORDS;
    const [ourSyncs, peerSyncs] = [createFirstSyncs(ours, records), createFirstSyncs(peer, records)];
    const result = await compareWithBaseline(bench, {
      rounds: FIRST_SYNC_ROUNDS,
      measureBaseline: peerSyncs.measure,
      measure: ourSyncs.measure,
    });
    return { ...result, unit: 'records/s', details: [`ours: ${ourSyncs.summary()}`, `peer: ${peerSyncs.summary()}`] };
  },
};

export const STORAGE_PEER_BENCHMARKS: readonly Benchmark[] = [peerRead, peerWrite, peerFirstSync];

export async function readPeerSettings() {
  const settings = readConfig('BENCH_PEER_', SETTINGS, process.env);
  const login = await readJsonSecret(settings.BENCH_PEER_MYSQL_SECRET, mysqlLoginSchema);
  return { settings, mysqlAdmin: { url: settings.BENCH_PEER_MYSQL_URL, login } };
}

/** Gives both servers the same users, with one record in each collection. */
async function startBoth(bench: Workbench) {
  const { settings, mysqlAdmin } = await readPeerSettings();
  const secret = (await readSecret(settings.BENCH_PEER_SECRET)).trim();
  // The peer keeps the users of earlier runs. Its uids are signed 32-bit integers.
  const peer = createEndpoint(settings.BENCH_PEER_URL, secret, randomInt(2 ** 30, 2 ** 31 - 2 * USERS));
  // syncstorage-rs rejects simultaneous writes to a collection, so even a brief run has more users than connections.
  const population = { users: Math.max(bench.count(USERS), 2 * CONNECTIONS), recordsEach: 1 };
  await uploadUsers(peer, population);
  const mysql = await createDatabase(bench, mysqlAdmin);
  return { ours: await startStorage(bench, { ...population, mysql }), peer, users: population.users };
}

async function compareRates(bench: Workbench, workloadOf: (server: StorageEndpoint) => Workload) {
  const { ours, peer } = await bench.shared(startBoth);
  const peerWorkload = { ...workloadOf(peer), sampleMs: SAMPLE_MS };
  const measurePeer = () => measureRate(bench, peerWorkload);
  // Warm up the peer.
  await measurePeer();
  return compareWorkload(bench, measurePeer, { ...workloadOf(ours), sampleMs: SAMPLE_MS, services: ours.services });
}

function createFirstSyncs(server: StorageEndpoint, records: number) {
  const [bodies, expected] = [buildUploadBodies(records), generateRecords(0, records)];
  const uploadMs: number[] = [];
  const downloadMs: number[] = [];
  return {
    measure: async () => {
      const uid = USERS + 1 + uploadMs.length;
      const startedAt = performance.now();
      await uploadAll(server, uid, bodies);
      const uploadedAt = performance.now();
      const received = await readPages(server, uid);
      const endedAt = performance.now();
      assertSameRecords(server.url, received, expected);
      uploadMs.push(uploadedAt - startedAt);
      downloadMs.push(endedAt - uploadedAt);
      return (1000 * records) / (endedAt - startedAt);
    },
    summary: () => `upload ${median(uploadMs).toFixed(0)} ms, download ${median(downloadMs).toFixed(0)} ms`,
  };
}

async function assertCollections(server: StorageEndpoint, uid: number): Promise<void> {
  const response = await sendRequest(server, 'GET', { uid, path: '/info/collections' });
  const times = JSON.parse(response.text) as Record<string, unknown>;
  const hasNames = isDeepStrictEqual(new Set(Object.keys(times)), new Set(COLLECTION_NAMES));
  if (!hasNames || !Object.values(times).every((time) => typeof time === 'number' && time > 0))
    throw new Error(`${server.url} returned ${response.text}, expected timestamps of ${COLLECTION_NAMES.join(', ')}`);
}
