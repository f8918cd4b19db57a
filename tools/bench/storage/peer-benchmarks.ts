/** Compares the Sync storage service with a peer: a running syncstorage-rs that uses the same MySQL server. */

import { isDeepStrictEqual } from 'node:util';
import { median } from '../../loadtest/median.ts';
import { assertSameRecords, COLLECTION_NAMES, generateRecords } from '../../loadtest/sample-records.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import type { Workbench } from '../workbench.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { buildUploadBodies, readPages, sendRequest, uploadAll } from './first-sync.ts';
import { fillPeer, missingPeer, PEER_SAMPLE_MS, startOnPeerMysql } from './peer-setup.ts';
import { PEER_TODAY_BENCHMARKS } from './peer-today-benchmarks.ts';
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

const FIRST_SYNC_RECORDS = 10_000;
/** Still more than one page. */
const BRIEF_FIRST_SYNC_RECORDS = 1100;

/** Beyond the uids of the other rows. */
const DOWNLOAD_UID = 10 * USERS;
const DOWNLOADS_PER_ROUND = 5;

const COMPARISON = { targetRatio: 1.5, missing: missingPeer };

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
    const ourSyncs = createFirstSyncs(ours, records);
    const peerSyncs = createFirstSyncs(peer, records);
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
  targetRatio: 1.3,
  run: async (bench) => {
    const { ours, peer } = await bench.shared(startBoth);
    const records = bench.isBrief ? BRIEF_FIRST_SYNC_RECORDS : FIRST_SYNC_RECORDS;
    const prepare = async (server: StorageEndpoint) => {
      await uploadAll(server, DOWNLOAD_UID, buildUploadBodies(records));
      assertSameRecords(server.url, await readPages(server, DOWNLOAD_UID), generateRecords(0, records));
      const measure = async () => {
        const startedAt = performance.now();
        const downloads = bench.isBrief ? 1 : DOWNLOADS_PER_ROUND;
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

export const STORAGE_PEER_BENCHMARKS: readonly Benchmark[] = [
  ...PEER_TODAY_BENCHMARKS,
  peerRead,
  peerWrite,
  peerFirstSync,
  peerDownload,
];

/** syncstorage-rs rejects simultaneous writes to a collection, so even a brief run has more users than connections. */
async function startBoth(bench: Workbench) {
  const population = { users: Math.max(bench.count(USERS), 2 * CONNECTIONS), recordsEach: 1 };
  const peer = await fillPeer(bench, population);
  return { ours: await startOnPeerMysql(bench, population), peer, users: population.users };
}

async function compareRates(bench: Workbench, workloadOf: (server: StorageEndpoint) => Workload) {
  const { ours, peer } = await bench.shared(startBoth);
  const peerWorkload = { ...workloadOf(peer), sampleMs: PEER_SAMPLE_MS };
  const measurePeer = () => measureRate(bench, peerWorkload);
  // Warm up the peer.
  await measurePeer();
  return compareWorkload(bench, measurePeer, {
    ...workloadOf(ours),
    sampleMs: PEER_SAMPLE_MS,
    services: ours.services,
  });
}

function createFirstSyncs(server: StorageEndpoint, records: number) {
  const bodies = buildUploadBodies(records);
  const expected = generateRecords(0, records);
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
