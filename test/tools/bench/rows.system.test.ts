/** Smoke-tests every benchmark that does not need Cassandra, so that rarely run benchmarks keep working. */

import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { BENCHMARKS, CASSANDRA_BENCHMARKS, PEER_BENCHMARKS } from '../../../tools/bench/all-benchmarks.ts';
import type { BenchmarkReport } from '../../../tools/bench/run-benchmark.ts';
import { startStorage } from '../../../tools/bench/storage/environment.ts';
import { openTokenEnvironment } from '../../../tools/bench/token/environment.ts';
import { withWorkbench } from '../../../tools/bench/workbench.ts';
import { startMysqlServer } from '../../../tools/mysql/server.ts';
import { ANY_NUMBER, BRIEF_TEST_TIMEOUT_MS, runBriefly } from './brief-run.ts';

// In CI, a missing prerequisite fails the test instead of skipping it.
const missingPrerequisites = ({ missing }: (typeof BENCHMARKS)[number]) =>
  process.env['CI'] === 'true' ? [] : (missing?.() ?? []);
const rows = BENCHMARKS.filter((row) => !CASSANDRA_BENCHMARKS.includes(row) && !PEER_BENCHMARKS.includes(row));
const names = rows.filter((row) => missingPrerequisites(row).length === 0).map(({ name }) => name);

describe('without a peer', () => {
  let measured: readonly BenchmarkReport[] = [];
  beforeAll(async () => {
    measured = await runBriefly(names);
  }, BRIEF_TEST_TIMEOUT_MS);

  test.each(names)('%s produces a measurement', (name) => {
    const row = measured.find((one) => one.name === name);
    expect(row?.error).toBeUndefined();
    expect(row).toMatchObject({ value: ANY_NUMBER, limit: ANY_NUMBER, ratio: ANY_NUMBER });
  });
});

for (const row of rows) {
  const lacks = missingPrerequisites(row);
  if (lacks.length > 0) test.skip(`${row.name}: this host lacks ${lacks.join('; ')}`, () => undefined);
}

test(
  'the peer rows measure a given server, and leave nothing in the given MySQL server',
  () =>
    withWorkbench({ isBrief: true, progress: () => undefined, signal: new AbortController().signal }, async (bench) => {
      const mysql = await startMysqlServer({ parent: bench.folder, migrate: false });
      bench.addCleanup(mysql.stop);
      // Our own service stands in for syncstorage-rs.
      const peer = await startStorage(bench, { users: 1, recordsEach: 1 });
      const secretFile = join(bench.folder, 'peer-secret');
      await writeFile(secretFile, `${peer.secret}\n`, { mode: 0o600 });
      const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
      const keyFile = join(bench.folder, 'peer-key');
      await writeFile(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
      const { issuer, startServer } = await openTokenEnvironment(bench, privateKey);
      // With a separate OAuth server, our token server accepts any issuer, as syncstorage-rs does.
      const tokenPeer = await startServer({ changes: { TOKENSERVER_OAUTH_URL: `http://${issuer.host}/oauth` } });
      const relay = spawn(process.execPath, ['tools/bench/mysql/delay-relay.ts', '0', new URL(mysql.url).port]);
      bench.addCleanup(async () => void relay.kill());
      const [relayPort] = await once(createInterface(relay.stdout), 'line');
      const peerNames = PEER_BENCHMARKS.map(({ name }) => name);
      const reports = await runBriefly(peerNames, {
        BENCH_PEER_URL: peer.url,
        BENCH_PEER_SECRET: `file:${secretFile}`,
        BENCH_PEER_DELAYED_URL: peer.url,
        BENCH_PEER_DELAYED_MYSQL_URL: Object.assign(new URL(mysql.url), { port: relayPort }).href,
        BENCH_PEER_TOKEN_URL: tokenPeer.url,
        BENCH_PEER_TOKEN_KEY: `file:${keyFile}`,
        BENCH_PEER_MYSQL_URL: mysql.url,
        BENCH_PEER_MYSQL_SECRET: mysql.settings('operator').MYSQL_ROLE_SECRET,
      });
      expect(reports.map(({ error, ratio }) => error ?? ratio)).toEqual(peerNames.map(() => ANY_NUMBER));
      for (const leftovers of [
        sql`show databases like 'picl_bench%'`,
        sql`select user from mysql.user where user like 'picl_bench%'`,
      ])
        expect((await leftovers.execute(mysql.operator.database)).rows).toHaveLength(0);
    }),
  BRIEF_TEST_TIMEOUT_MS,
);
