/** Compares the CPU time that two releases spend on today's storage requests, in the service and in MySQL. */

import { randomBytes } from 'node:crypto';
import { MIXES } from '../../../regions/traffic.ts';
import { missingBaseCheckout, readBaseCheckout } from '../base-checkout.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import { readCpuMs } from '../cpu-time.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, startGenerator } from '../workers.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { startStorage } from './environment.ts';
import { createDatabase, startServer } from './mysql-database.ts';
import { CONNECTIONS, recordsOf, USERS, userIds } from './workloads.ts';

const SAMPLE_MS = 1500;
const ROUNDS = 5;
/** The sizes of the recording in tools/bench/traffic. */
const TABS_BYTES = 3000;
const HISTORY_RECORDS = 6;
const UPLOAD_QUERY = '?batch=true&commit=true';

type Request = readonly [path: string, body?: string];
const tabsOf = (bytes: number) =>
  JSON.stringify([{ id: 'device', payload: randomBytes(bytes).toString('base64'), ttl: 1_814_400 }]);
/** The first upload's time is later than this, and the seeded records' earlier, so downloads return only uploads. */
const requestsOf = (uid: number, newer: number): Readonly<Record<string, Request>> => ({
  collections: ['/info/collections'],
  configuration: ['/info/configuration'],
  'clients-read': ['/storage/clients?full=1&limit=1000'],
  'tabs-write': [`/storage/tabs${UPLOAD_QUERY}`, tabsOf(TABS_BYTES)],
  'tabs-read': [`/storage/tabs?full=1&newer=${newer}`],
  'history-write': [`/storage/history${UPLOAD_QUERY}`, JSON.stringify(recordsOf(uid, HISTORY_RECORDS))],
  'history-read': [`/storage/history?full=1&newer=${newer}`],
});

export const mysqlStorageToday: Benchmark = {
  name: 'mysql.storage.today',
  targetRatio: 0.65,
  lowerIsBetter: true,
  missing: missingBaseCheckout,
  run: async (bench) => {
    const [base, ours] = [await startMeasured(bench, readBaseCheckout()), await startMeasured(bench)];
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: base.measure,
      measure: ours.measure,
    });
    return { ...result, unit: 'ms CPU', details: [`ours: ${ours.summary()}`, `baseline: ${base.summary()}`] };
  },
};

async function startMeasured(bench: Workbench, checkout?: string) {
  const users = bench.count(USERS);
  const storage = await startStorage(bench, { users, recordsEach: 100, mysql: await createDatabase(bench), checkout });
  const pids = [storage.services.process('syncstorage').pid, (await bench.shared(startServer)).pid];
  const loads = planLoads(storage, users);
  const totals = loads.map(() => ({ requests: 0, service: 0, mysqld: 0 }));
  /** @returns the CPU time of both processes for an average request, in ms */
  const measure = async () => {
    let meanMs = 0;
    for (const [index, { share, ...load }] of loads.entries()) {
      const before = await Promise.all(pids.map(readCpuMs));
      const report = await bench.shared(startGenerator).run({ ...load, ms: bench.ms(SAMPLE_MS) });
      checkedRate(report);
      const after = await Promise.all(pids.map(readCpuMs));
      const [service = 0, mysqld = 0] = after.map((ms, position) => ms - (before[position] ?? 0));
      const total = totals[index] ?? { requests: 0, service: 0, mysqld: 0 };
      totals[index] = {
        requests: total.requests + report.answered,
        service: total.service + service,
        mysqld: total.mysqld + mysqld,
      };
      meanMs += (share * (service + mysqld)) / report.answered;
    }
    return meanMs;
  };
  // The first pass also uploads what the downloads return.
  for (let pass = 0; pass < bench.rounds(2); pass += 1) await measure();
  totals.fill({ requests: 0, service: 0, mysqld: 0 });
  const summary = () =>
    totals
      .map(({ requests, service, mysqld }, index) => {
        const [inService, inMysqld] = [service, mysqld].map((ms) => (ms / requests).toFixed(2));
        return `${loads[index]?.method} ${inService} ms in the service and ${inMysqld} ms in mysqld`;
      })
      .join(', ');
  return { measure, summary };
}

/** Returns the uploads and the reads as two loads, each in the proportions of the mix. */
function planLoads(storage: StorageEndpoint, users: number) {
  const newer = Math.floor(Date.now() / 10) / 100;
  const kinds = Object.entries(MIXES.today.requests).filter(([, { service }]) => service === 'storage');
  const total = kinds.reduce((sum, [, { perDeviceDay }]) => sum + perDeviceDay, 0);
  return (['POST', 'GET'] as const).map((method) => {
    const own = kinds.filter(([, { writes = false }]) => writes === (method === 'POST'));
    const names = own.flatMap(([name, { perDeviceDay }]) => Array<string>(Math.round(perDeviceDay / 13)).fill(name));
    // Consecutive requests are of different users, as on a real server.
    const ready = names.flatMap((_, turn) =>
      userIds(users).map((uid) => {
        const [path = '', body] = requestsOf(uid, newer)[names[(turn + uid) % names.length] ?? ''] ?? [];
        return storage.request(method, uid, path, body);
      }),
    );
    const share = own.reduce((sum, [, { perDeviceDay }]) => sum + perDeviceDay / total, 0);
    return { share, url: storage.url, method, ready, path: '', signers: [], connections: CONNECTIONS };
  });
}
