/** Compares the Sync storage service with a peer: a running syncstorage-rs that uses the same MySQL server. */

import { randomInt } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { sql } from 'kysely';
import * as z from 'zod';
import { readConfig, secretReference, text } from '../../../app/platform/config.ts';
import { readJsonSecret, readSecret } from '../../../app/platform/secrets.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import { mysqlLoginSchema, mysqlUrl } from '../../../app/storage/mysql/login.ts';
import type { SampleUsers } from '../../loadtest/fill-records.ts';
import { median } from '../../loadtest/median.ts';
import { assertSameRecords, COLLECTION_NAMES, generateRecords } from '../../loadtest/sample-records.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import type { Workbench } from '../workbench.ts';
import { createEndpoint, type StorageEndpoint } from './endpoint.ts';
import { startStorage } from './environment.ts';
import { uploadUsers } from './fill-records.ts';
import { buildUploadBodies, readPages, sendRequest, uploadAll } from './first-sync.ts';
import { createDatabase } from './mysql-database.ts';
import { assertUploadedSince, prepareMix } from './today-mix.ts';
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

/** Beyond the uids of the other rows. */
const DOWNLOAD_UID = 10 * USERS;
const DOWNLOADS_PER_ROUND = 5;

const RECORDS_PER_USER = 100;
/** The payloads alone. Tables and indexes are about twice as large. */
const BYTES_PER_USER = 70_000;
const DATA_PER_POOL_BYTE = 1.25;
const POOL_BYTES_MAX = 2 ** 28;
const REQUESTS_PER_ROUND = 5000;
/** A prime, so that consecutive requests are of users whose rows are far apart. */
const USER_STRIDE = 7919;
const WARM_UP_PASSES = 8;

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
      measureBaseline: peerSyncs.measure,
      measure: ourSyncs.measure,
    });
    return { ...result, unit: 'records/s', details: [`ours: ${ourSyncs.summary()}`, `peer: ${peerSyncs.summary()}`] };
  },
};

/** A second device downloads a user's records. */
const peerDownload: Benchmark = {
  ...COMPARISON,
  name: 'peer.download',
  targetRatio: 1.1,
  run: async (bench) => {
    const { ours, peer } = await bench.shared(startBoth);
    const records = bench.isBrief ? BRIEF_FIRST_SYNC_RECORDS : FIRST_SYNC_RECORDS;
    const prepare = async (server: StorageEndpoint) => {
      await uploadAll(server, DOWNLOAD_UID, buildUploadBodies(records));
      assertSameRecords(server.url, await readPages(server, DOWNLOAD_UID), generateRecords(0, records));
      const measure = async () => {
        const [startedAt, downloads] = [performance.now(), bench.isBrief ? 1 : DOWNLOADS_PER_ROUND];
        for (let download = 0; download < downloads; download += 1) await readPages(server, DOWNLOAD_UID);
        return (1000 * records * downloads) / (performance.now() - startedAt);
      };
      await measure();
      return measure;
    };
    const comparison = { measureBaseline: await prepare(peer), measure: await prepare(ours) };
    return { ...(await compareWithBaseline(bench, comparison)), unit: 'records/s' };
  },
};

/** Today's mix, from users whose data does not fit into the buffer pool. */
const peerToday: Benchmark = {
  ...COMPARISON,
  name: 'peer.today',
  targetRatio: 2,
  run: async (bench) => {
    const poolBytes = await readBufferPoolBytes();
    const users = bench.isBrief ? 2 * CONNECTIONS : Math.ceil((DATA_PER_POOL_BYTE * poolBytes) / BYTES_PER_USER);
    const population = { users, recordsEach: bench.count(RECORDS_PER_USER) };
    const { ours, peer } = await startWithUsers(bench, population);
    const prepare = async (server: StorageEndpoint) => {
      const sign = await prepareMix(server, userIds(users));
      const measure = () => {
        // Requests cycle through all users, so that few find their pages in the buffer pool.
        const [first, length] = [randomInt(users), Math.max(users, REQUESTS_PER_ROUND)];
        const ready = sign(Array.from({ length }, (_, index) => 1 + ((first + index * USER_STRIDE) % users)));
        return measureRate(bench, { url: server.url, method: 'GET', ready, sampleMs: SAMPLE_MS });
      };
      for (let pass = 0; pass < (bench.isBrief ? 1 : WARM_UP_PASSES); pass += 1) await measure();
      return measure;
    };
    const comparison = { measureBaseline: await prepare(peer), measure: await prepare(ours) };
    const details = [`${users} users, and a buffer pool of ${poolBytes / 2 ** 20} MiB`];
    const startedAt = Date.now() / 1000;
    const result = await compareWithBaseline(bench, comparison);
    if (!bench.isBrief) for (const server of [ours, peer]) await assertUploadedSince(server, startedAt);
    return { ...result, unit: 'requests/s', details };
  },
};

export const STORAGE_PEER_BENCHMARKS: readonly Benchmark[] = [
  peerToday,
  peerRead,
  peerWrite,
  peerFirstSync,
  peerDownload,
];

export async function readPeerSettings() {
  const settings = readConfig('BENCH_PEER_', SETTINGS, process.env);
  const login = await readJsonSecret(settings.BENCH_PEER_MYSQL_SECRET, mysqlLoginSchema);
  return { settings, mysqlAdmin: { url: settings.BENCH_PEER_MYSQL_URL, login } };
}

/** @throws if filling the pool would take too long */
async function readBufferPoolBytes(): Promise<number> {
  const { mysqlAdmin } = await readPeerSettings();
  const { database, close } = connectAsOperator(mysqlAdmin.url, mysqlAdmin.login);
  const { rows } = await sql<{ bytes: number }>`select @@innodb_buffer_pool_size as bytes`
    .execute(database)
    .finally(close);
  const bytes = Number(rows[0]?.bytes);
  if (bytes <= POOL_BYTES_MAX) return bytes;
  throw new Error(`innodb_buffer_pool_size: got ${bytes}, allowed: up to ${POOL_BYTES_MAX}`);
}

/** syncstorage-rs rejects simultaneous writes to a collection, so even a brief run has more users than connections. */
function startBoth(bench: Workbench) {
  return startWithUsers(bench, { users: Math.max(bench.count(USERS), 2 * CONNECTIONS), recordsEach: 1 });
}

/** Gives both servers the same users. */
async function startWithUsers(bench: Workbench, population: SampleUsers) {
  const { settings, mysqlAdmin } = await readPeerSettings();
  const secret = (await readSecret(settings.BENCH_PEER_SECRET)).trim();
  // The peer keeps the users of earlier runs. Its uids are signed 32-bit integers.
  const peer = createEndpoint(settings.BENCH_PEER_URL, secret, randomInt(2 ** 30, 2 ** 31 - 2 ** 20));
  bench.progress(`filling: ${population.users} users`);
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
