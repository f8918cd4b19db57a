/**
 * The `storage.flood` benchmark: measures the Sync storage service's peak memory while clients send too much, stall, or
 * never read.
 */

import { readFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import type { NodeRuntime } from '../../rigs/unit-file.ts';
import type { Benchmark } from '../benchmark.ts';
import type { Workbench } from '../workbench.ts';
import { send, sendOk } from './client.ts';
import { type StorageUnderTest, startStorage } from './environment.ts';
import { createDatabase } from './mysql-database.ts';

const USERS = 40;
const BYSTANDER_UID = 1000;
const PAYLOAD_BYTES = 2_600_000;
const SETTLE_MS = 2000;

/** What docs/reference/storage-mysql.md advises for an instance with little memory. */
const SMALL_RUNTIME: NodeRuntime = {
  nodeFlags: ['--max-semi-space-size=2'],
  environment: { MALLOC_ARENA_MAX: '2', MALLOC_MMAP_THRESHOLD_: '2097152', MALLOC_TRIM_THRESHOLD_: '4194304' },
};

interface FloodOptions {
  readonly name: string;
  readonly targetMb: number;
  readonly onMysql: boolean;
  readonly runtime?: NodeRuntime;
}

/**
 * Runs the loads in order and leaves their connections open, so that the effects add up. After each load, an upload by
 * an unrelated user must still succeed.
 */
const floodBenchmark = ({ name, targetMb, onMysql, runtime }: FloodOptions): Benchmark => ({
  name,
  targetRatio: targetMb,
  lowerIsBetter: true,
  run: async (bench) => {
    const mysql = onMysql ? await createDatabase(bench) : undefined;
    const service = await startStorage(bench, { users: 1, recordsEach: 1, mysql, runtime });
    const { pid } = service.services.process('syncstorage');
    const details = [`at the start: ${await readPeakMemory(pid)} MB`];
    for (const [description, load] of Object.entries(createLoads(bench, service))) {
      bench.progress(description);
      await load();
      await wait(bench.ms(SETTLE_MS));
      await sendOk(service, { uid: BYSTANDER_UID, method: 'POST', path: '/storage/tabs', body: largeUploadBody('a') });
      details.push(`after ${description}: ${await readPeakMemory(pid)} MB`);
    }
    const value = await readPeakMemory(pid);
    return { value, baseline: 1, ratio: value, unit: 'MB', details };
  },
});

export const storageFlood = floodBenchmark({ name: 'storage.flood', targetMb: 200, onMysql: false });
export const MYSQL_FLOOD_BENCHMARKS: readonly Benchmark[] = [
  floodBenchmark({ name: 'mysql.storage.flood', targetMb: 200, onMysql: true, runtime: SMALL_RUNTIME }),
  floodBenchmark({ name: 'mysql.storage.flood.large-heap', targetMb: 512, onMysql: true }),
];

const largeUploadBody = (id: string) => JSON.stringify([{ id, payload: 'x'.repeat(PAYLOAD_BYTES) }]);

function createLoads(bench: Workbench, service: StorageUnderTest): Readonly<Record<string, () => Promise<unknown>>> {
  const { hostname: host, port } = new URL(service.url);
  const sockets: Socket[] = [];
  bench.addCleanup(() => {
    for (const socket of sockets) socket.destroy();
  });
  /** Opens connections that send something and read nothing. The service closes many of them. */
  const openStalledConnections = async (
    count: number,
    buildChunks: (index: number) => readonly (string | Buffer)[],
  ) => {
    for (let index = 0; index < bench.count(count); index += 1) {
      const socket = connect({ host, port: Number(port) }).pause();
      sockets.push(socket);
      for (const chunk of buildChunks(index)) socket.write(chunk);
      await new Promise((resolve) => socket.once('connect', resolve).on('error', resolve));
    }
  };
  const users = bench.count(USERS);
  const signedRequestHead = (method: 'GET' | 'POST', uid: number, path: string) => {
    const request = service.request(method, uid, path);
    return `${method} ${request.path} HTTP/1.1\r\nhost: ${host}\r\n${request.headers}`;
  };
  // The body is one byte shorter than its declared length.
  const unfinishedBody = [`content-length: ${PAYLOAD_BYTES + 1}\r\n\r\n`, Buffer.alloc(PAYLOAD_BYTES, 'x')];
  const longQuery = Array.from({ length: 3500 }, (_, index) => index.toString(36)).join('&');
  const forEachUser = (action: (uid: number) => Promise<unknown>) =>
    Promise.all(Array.from({ length: users }, (_, index) => action(index + 1)));
  return {
    '40 users upload 4 records of 2.6 MB at once': () =>
      forEachUser(async (uid) => {
        for (const id of 'abcd') {
          const call = { uid, method: 'POST', path: '/storage/large', body: largeUploadBody(id) } as const;
          while ((await send(service, call)).status === 503) await wait(SETTLE_MS);
        }
      }),
    '200 unfinished uploads without a token': () =>
      openStalledConnections(200, (index) => [
        `POST ${['/1.5/1/nothing', '/1.5/1/storage/tabs', '/v1/usage'][index % 3]} HTTP/1.1\r\nhost: ${host}\r\n`,
        ...unfinishedBody,
      ]),
    '200 unfinished uploads of 40 users': () =>
      openStalledConnections(200, (index) => [
        signedRequestHead('POST', 1 + (index % users), '/storage/tabs'),
        ...unfinishedBody,
      ]),
    '200 unread responses of 40 users': () =>
      openStalledConnections(200, (index) => [
        signedRequestHead('GET', 1 + (index % users), '/storage/large?full=1'),
        '\r\n',
      ]),
    '1,000 uploads of 100 users with long URLs, never sent': () =>
      openStalledConnections(1000, (index) => [
        signedRequestHead('POST', 100 + (index % 100), `/storage/tabs?${longQuery}`),
        'content-length: 9\r\n\r\n',
      ]),
    '100 connections with 2,000 pipelined requests': () =>
      openStalledConnections(100, () => ['GET /a HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(2000)]),
    '3,000 connections with unfinished headers': () =>
      openStalledConnections(3000, () => [`GET /?${'a'.repeat(8000)} HTTP/1.1\r\n${'ab: cd\r\n'.repeat(1000)}`]),
  };
}

/** Returns the peak resident memory of a process in MB. */
async function readPeakMemory(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Math.round(Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]) / 1024);
}
