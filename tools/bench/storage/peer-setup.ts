/** Finds the running syncstorage-rs that the `peer.*` benchmarks compare with, and gives both servers the same users. */

import { randomInt } from 'node:crypto';
import * as z from 'zod';
import { readConfig } from '../../../app/platform/settings/config.ts';
import { readJsonSecret, readSecret } from '../../../app/platform/settings/secrets.ts';
import { secretReference, text } from '../../../app/platform/settings/setting-types.ts';
import { mysqlLoginSchema, mysqlUrl } from '../../../app/storage/mysql/login.ts';
import type { SampleUsers } from '../../loadtest/fill-records.ts';
import type { Workbench } from '../workbench.ts';
import { createEndpoint, type StorageEndpoint } from './endpoint.ts';
import { startStorage } from './environment.ts';
import { uploadUsers } from './fill-records.ts';
import { createDatabase } from './mysql-database.ts';

/** Long enough for a slow server to complete several uploads on each connection. */
export const PEER_SAMPLE_MS = 2000;

const isPeerUrl = (value: string) => /^http:\/\/[\w.-]+:(?!80$)\d+$/.test(value);
const peerUrl = text('http://HOST:PORT, with a port other than 80', isPeerUrl);
/** Processes that share a database and a secret, and differ in their settings. */
const peerUrls = text('http://HOST:PORT, with a port other than 80, or several separated by commas', (value) =>
  splitList(value).every(isPeerUrl),
).transform(splitList);

const SETTINGS = z.strictObject({
  BENCH_PEER_URL: peerUrls,
  BENCH_PEER_DELAYED_URL: peerUrls.optional(),
  BENCH_PEER_DELAYED_MYSQL_URL: mysqlUrl.optional(),
  BENCH_PEER_TOKEN_URL: peerUrl.optional(),
  BENCH_PEER_TOKEN_KEY: secretReference.optional(),
  BENCH_PEER_SECRET: secretReference,
  BENCH_PEER_MYSQL_URL: mysqlUrl,
  BENCH_PEER_MYSQL_SECRET: secretReference,
});

function splitList(value: string): [string, ...string[]] {
  return value.split(',').map((item) => item.trim()) as [string, ...string[]];
}

export function missingPeer(variable = 'BENCH_PEER_URL'): readonly string[] {
  return process.env[variable] ? [] : [`a syncstorage-rs at ${variable} (see docs/development/peer-benchmarks.md)`];
}

export async function readPeerSettings() {
  const settings = readConfig('BENCH_PEER_', SETTINGS, process.env);
  const login = await readJsonSecret(settings.BENCH_PEER_MYSQL_SECRET, mysqlLoginSchema);
  return { settings, mysqlAdmin: { url: settings.BENCH_PEER_MYSQL_URL, login } };
}

/** The first peer of `BENCH_PEER_URL`. */
interface FilledPeer extends StorageEndpoint {
  /** Returns the same users' endpoint at another peer. */
  at(url: string): StorageEndpoint;
}

export async function fillPeer(bench: Workbench, population: SampleUsers): Promise<FilledPeer> {
  const { settings } = await readPeerSettings();
  const secret = (await readSecret(settings.BENCH_PEER_SECRET)).trim();
  // The peer keeps the users of earlier runs. Its uids are signed 32-bit integers.
  const uidOffset = randomInt(2 ** 30, 2 ** 31 - 2 ** 20);
  const at = (url: string) => createEndpoint(url, secret, uidOffset);
  const peer = at(settings.BENCH_PEER_URL[0]);
  bench.progress(`filling: ${population.users} users`);
  await uploadUsers(peer, population);
  return { ...peer, at };
}

/** Starts our service on the peer's MySQL server. @param url another address of that server */
export async function startOnPeerMysql(bench: Workbench, population: SampleUsers, url?: string) {
  const { mysqlAdmin } = await readPeerSettings();
  const mysql = await createDatabase(bench, { ...mysqlAdmin, url: url ?? mysqlAdmin.url });
  return startStorage(bench, { ...population, mysql });
}
