/** The command `loadtest-store` on a Cassandra cluster of two regions. */

import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, test } from '@jest/globals';
import { seededAccounts } from '../../../app/loadtest/seeded-accounts.ts';
import { createCassandraTarget } from '../../../app/loadtest/store/cassandra-target.ts';
import type { LagSample } from '../../../app/loadtest/store/probe.ts';
import { until } from '../../../tools/waiting.ts';
import { describeRing } from '../../support/cassandra/describe-ring.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { useSharedCluster } from '../storage/cassandra/shared-cluster.ts';
import { backingOver } from '../storage/cassandra/test-store.ts';
import { serveSeeded } from './seeded-service.ts';
import { dbwriterVariables, startStoreCommand, writeSecrets } from './store-command.ts';

const COUNT = 100;

describeRing('loadtest-store', () => {
  const shared = useSharedCluster();
  // The cluster may have the accounts of an earlier run.
  const secret = JSON.stringify({ x: Date.now().toString(16) });
  let folder: string;
  let secrets: ReturnType<typeof writeSecrets>;
  beforeAll(() => {
    folder = tempDir();
    secrets = writeSecrets(folder, secret);
  });
  const regions = () => [...new Set(shared.ring.nodes.map(({ dataCentre }) => dataCentre))];
  const variablesOf = (region: string) =>
    dbwriterVariables(region, secrets.keyring, {
      ...shared.ring.settings(region, 'dbwriter'),
      CASSANDRA_REQUEST_MS_MAX: 10_000,
    });

  test('accounts that are seeded in one region work in the other, and later LWTs win over the seeded rows', async () => {
    const args = ['seed', '--count', String(COUNT), '--secret', secrets.secret];
    const { code, lines } = await startStoreCommand(args, variablesOf(regions()[1] ?? '')).exited;
    expect([code, lines.at(-1)]).toEqual([0, { type: 'seeded', count: COUNT }]);
    const service = await serveSeeded(backingOver(shared), seededAccounts(secret));
    try {
      await service.expectUsable(COUNT - 1);
      await service.expectChangesToSurvive(createCassandraTarget(shared.client));
    } finally {
      await service.close();
    }
  });

  test('probes sample both directions, also the writes that a cut link delayed, and exit on SIGTERM', async () => {
    const [east = '', west = ''] = regions();
    const start = (region: string, other: string) =>
      startStoreCommand<LagSample>(
        ['probe', '--region', region, '--others', other, '--seconds', '600'],
        variablesOf(region),
      );
    const probes = [start(east, west), start(west, east)];
    const untilBothHave = (what: string, holds: (sample: LagSample) => boolean) =>
      until(what, () => probes.every(({ lines }) => lines.some(holds)), { timeoutMs: 120_000 });
    try {
      await untilBothHave('a first sample', () => true);
      await shared.ring.cut(east, west);
      const cutAt = Date.now();
      await sleep(6000);
      const healedAt = Date.now();
      await shared.ring.heal(east, west);
      await untilBothHave('a delayed write', ({ at, ms }) => at > cutAt && at < healedAt && at + ms >= healedAt);
    } finally {
      for (const { stop } of probes) stop();
    }
    const results = await Promise.all(probes.map(({ exited }) => exited));
    expect(results.map(({ code, lines }) => [code, lines[0]?.from, lines[0]?.to])).toEqual([
      [0, west, east],
      [0, east, west],
    ]);
  }, 300_000);
});
