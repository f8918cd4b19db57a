/** Compares us with syncstorage-rs on today's storage mix, from users whose data does not fit into MySQL's buffer pool. */

import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sql } from 'kysely';
import { secretsOf } from '../../../app/domain/assignments/node-secrets.ts';
import { signingSecretSchema } from '../../../app/domain/assignments/signing-secret.ts';
import { readJsonSecret } from '../../../app/platform/secrets.ts';
import { MYSQL_QUOTA_MIB } from '../../../app/services/syncstorage/limits.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import type { SampleUsers } from '../../loadtest/fill-records.ts';
import { type Benchmark, type BenchResult, compareWithBaseline } from '../benchmark.ts';
import { startRelease } from '../box/start.ts';
import { measureTreeRss } from '../memory.ts';
import type { Workbench } from '../workbench.ts';
import { createEndpoint, type StorageEndpoint } from './endpoint.ts';
import { uploadUsers } from './fill-records.ts';
import { fillPeer, missingPeer, PEER_SAMPLE_MS, readPeerSettings, startOnPeerMysql } from './peer-setup.ts';
import { assertUploadedSince, prepareMix } from './today-mix.ts';
import { CONNECTIONS, measureRate, userIds } from './workloads.ts';

const RECORDS_PER_USER = 100;
/** The payloads alone. Tables and indexes are about twice as large. */
const BYTES_PER_USER = 70_000;
const DATA_PER_POOL_BYTE = 1.25;
const POOL_BYTES_MAX = 2 ** 28;
const REQUESTS_PER_ROUND = 5000;
/** A prime, so that consecutive requests are of users whose rows are far apart. */
const USER_STRIDE = 7919;
const WARM_UP_PASSES = 8;

/** A server with the users' data. */
interface PreparedServer {
  readonly server: StorageEndpoint;
  /** @returns responses per second */
  measure(connections: number): Promise<number>;
}

const peerToday: Benchmark = {
  name: 'peer.today',
  targetRatio: 2,
  missing: missingPeer,
  run: (bench) => compareMix(bench, prepareOnMysql, CONNECTIONS),
};

/** With one connection, no requests share a statement. */
const peerTodaySingle: Benchmark = {
  name: 'peer.today.single',
  targetRatio: 1,
  missing: missingPeer,
  run: (bench) => compareMix(bench, prepareOnMysql, 1),
};

/** What a self-hoster would run of each: our whole server on SQLite, and syncstorage-rs with MySQL. */
const peerBox: Benchmark = {
  name: 'peer.box',
  targetRatio: 2,
  missing: missingPeer,
  run: async (bench) => {
    const result = await compareMix(bench, prepareBox, CONNECTIONS);
    const ours = await bench.shared(prepareBox);
    const { settings } = await readPeerSettings();
    const peerMemory = await describeMemoryAt(settings.BENCH_PEER_URL);
    const mysqlMemory = await describeMemoryAt(settings.BENCH_PEER_MYSQL_URL);
    const memory = `RSS afterwards: ours ${await describeMemoryAt(ours.server.url)}, the peer ${peerMemory}, its MySQL ${mysqlMemory}`;
    return { ...result, details: [...(result.details ?? []), memory] };
  },
};

export const PEER_TODAY_BENCHMARKS: readonly Benchmark[] = [peerToday, peerTodaySingle, peerBox];

const preparePeer = (bench: Workbench) => prepareServer(bench, fillPeer);
const prepareOnMysql = (bench: Workbench) => prepareServer(bench, startOnPeerMysql);
const prepareBox = (bench: Workbench) => prepareServer(bench, startBox);

async function compareMix(
  bench: Workbench,
  prepareOurs: (bench: Workbench) => Promise<PreparedServer>,
  connections: number,
): Promise<BenchResult> {
  const peer = await bench.shared(preparePeer);
  const ours = await bench.shared(prepareOurs);
  for (const { measure } of [peer, ours])
    for (let pass = 0; pass < (bench.isBrief ? 1 : WARM_UP_PASSES); pass += 1) await measure(connections);
  const startedAt = Date.now() / 1000;
  const result = await compareWithBaseline(bench, {
    measureBaseline: () => peer.measure(connections),
    measure: () => ours.measure(connections),
  });
  if (!bench.isBrief) for (const { server } of [ours, peer]) await assertUploadedSince(server, startedAt);
  const { users, poolBytes } = await countUsers(bench);
  return {
    ...result,
    unit: 'requests/s',
    details: [`${users} users, and a buffer pool of ${poolBytes / 2 ** 20} MiB`],
  };
}

async function prepareServer(
  bench: Workbench,
  start: (bench: Workbench, population: SampleUsers) => Promise<StorageEndpoint>,
): Promise<PreparedServer> {
  const { users } = await countUsers(bench);
  const server = await start(bench, { users, recordsEach: bench.count(RECORDS_PER_USER) });
  const sign = await prepareMix(server, userIds(users));
  const measure = (connections: number) => {
    // Requests cycle through all users, so that few find their pages in the buffer pool.
    const first = randomInt(users);
    const length = Math.max(users, REQUESTS_PER_ROUND);
    const ready = sign(Array.from({ length }, (_, index) => 1 + ((first + index * USER_STRIDE) % users)));
    return measureRate(bench, { url: server.url, method: 'GET', ready, sampleMs: PEER_SAMPLE_MS, connections });
  };
  return { server, measure };
}

async function countUsers(bench: Workbench): Promise<{ users: number; poolBytes: number }> {
  const poolBytes = await readBufferPoolBytes();
  const users = bench.isBrief ? 2 * CONNECTIONS : Math.ceil((DATA_PER_POOL_BYTE * poolBytes) / BYTES_PER_USER);
  return { users, poolBytes };
}

async function startBox(bench: Workbench, population: SampleUsers): Promise<StorageEndpoint> {
  const { url, dataFolder, stop, startAgain } = await startRelease(bench);
  await stop();
  await startAgain(['--storage-quota', String(MYSQL_QUOTA_MIB)]);
  const secretFile = join(dataFolder, 'secrets/token-signing.json');
  const { nodeSecrets } = await readJsonSecret(`file:${secretFile}`, signingSecretSchema);
  const [secret = ''] = secretsOf(nodeSecrets, url);
  const endpoint = createEndpoint(url, secret);
  await uploadUsers(endpoint, population);
  return endpoint;
}

/** Measures the process that listens on the URL's port of this host. */
async function describeMemoryAt(url: string): Promise<string> {
  const { stdout } = await promisify(execFile)('ss', ['-Hltnp', `sport = :${new URL(url).port || 3306}`]);
  const pid = /pid=(\d+)/.exec(stdout)?.[1];
  return pid === undefined ? 'unknown' : `${(await measureTreeRss(Number(pid))).toFixed(0)} MB`;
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
