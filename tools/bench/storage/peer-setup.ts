/** Finds the running syncstorage-rs that the `peer.*` benchmarks compare with, and gives both servers the same users. */

import { randomInt } from 'node:crypto';
import * as z from 'zod';
import { readConfig } from '../../../app/platform/config.ts';
import { readJsonSecret, readSecret } from '../../../app/platform/secrets.ts';
import { secretReference, text } from '../../../app/platform/setting-types.ts';
import { mysqlLoginSchema, mysqlUrl } from '../../../app/storage/mysql/login.ts';
import type { SampleUsers } from '../../loadtest/fill-records.ts';
import type { Workbench } from '../workbench.ts';
import { createEndpoint, type StorageEndpoint } from './endpoint.ts';
import { startStorage } from './environment.ts';
import { uploadUsers } from './fill-records.ts';
import { createDatabase } from './mysql-database.ts';

/** Long enough for a slow server to complete several uploads on each connection. */
export const PEER_SAMPLE_MS = 2000;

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

export function missingPeer(): readonly string[] {
  return process.env['BENCH_PEER_URL']
    ? []
    : ['a syncstorage-rs at BENCH_PEER_URL (see docs/development/peer-benchmarks.md)'];
}

export async function readPeerSettings() {
  const settings = readConfig('BENCH_PEER_', SETTINGS, process.env);
  const login = await readJsonSecret(settings.BENCH_PEER_MYSQL_SECRET, mysqlLoginSchema);
  return { settings, mysqlAdmin: { url: settings.BENCH_PEER_MYSQL_URL, login } };
}

export async function fillPeer(bench: Workbench, population: SampleUsers): Promise<StorageEndpoint> {
  const { settings } = await readPeerSettings();
  const secret = (await readSecret(settings.BENCH_PEER_SECRET)).trim();
  // The peer keeps the users of earlier runs. Its uids are signed 32-bit integers.
  const peer = createEndpoint(settings.BENCH_PEER_URL, secret, randomInt(2 ** 30, 2 ** 31 - 2 ** 20));
  bench.progress(`filling: ${population.users} users`);
  await uploadUsers(peer, population);
  return peer;
}

/** Starts our service on the peer's MySQL server. */
export async function startOnPeerMysql(bench: Workbench, population: SampleUsers) {
  const mysql = await createDatabase(bench, (await readPeerSettings()).mysqlAdmin);
  return startStorage(bench, { ...population, mysql });
}
