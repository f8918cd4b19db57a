/** Test cases in which scheduled and manual repairs deliver a write that has no hint. */

import { describe, expect, test } from '@jest/globals';
import { openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { HINT_WINDOW_MS } from '../../../../app/cassandra/node/configuration/description.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import { runDailyPaxosRepair } from '../../../../tools/rigs/cassandra/daily-repair.ts';
import { scheduleRepairs, setHintWindow } from '../../../../tools/rigs/cassandra/management.ts';
import type { TestNode } from '../../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { until } from '../../../../tools/waiting.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const MS_MAX = 300_000;
const REPAIRED_MS_MAX = 120_000;
const REGION = 'repair-cases';

/** @param theRing returns a cluster with one node in each of two regions. */
export function repairCases(theRing: () => TestCluster): void {
  const theNodes = () => {
    const [one, other] = theRing().nodes;
    if (one === undefined || other === undefined) throw new RangeError('the ring lacks a node');
    return { one, other };
  };

  /** Writes a row that the second node misses, without storing a hint. */
  async function missed(hour: number): Promise<void> {
    const { one, other } = theNodes();
    await setHintWindow(one, 1);
    await theRing().stop(other);
    await withSession(theRing(), one, (session) =>
      session.write('INSERT INTO picl.event_hours (region, hour) VALUES (?, ?)', [REGION, hour]),
    );
    await theRing().start(other);
    await theRing().waitUntilAllUp();
    await setHintWindow(one, HINT_WINDOW_MS);
  }

  /** Reads from the second node, which is its region's only replica. */
  const found = () =>
    withSession(theRing(), theNodes().other, async (session) =>
      (await session.read('SELECT hour FROM picl.event_hours WHERE region = ?', [REGION])).map(({ hour }) => hour),
    );

  test(
    'a node runs and records its Paxos repair in its time slot',
    async () => {
      await runDailyPaxosRepair(theNodes().one);
      const repairs = await withSession(theRing(), theNodes().one, (session) =>
        session.read('SELECT keyspace_name, options_primary_range, status FROM system_views.repairs'),
      );
      expect(repairs).toContainEqual({ keyspace_name: 'picl_claims', options_primary_range: true, status: 'success' });
    },
    MS_MAX,
  );

  describe('a node that missed a write without a hint', () => {
    test(
      'receives it from the next scheduled repair',
      async () => {
        await missed(1);
        expect(await found()).toEqual([]);
        // Cassandra chooses which node repairs first. Either repair covers the row.
        const all = Object.values(theNodes());
        await Promise.all(all.map((node) => scheduleRepairs(node, '0s')));
        await until('the row', async () => (await found()).length > 0, { timeoutMs: REPAIRED_MS_MAX, intervalMs: 500 });
        await Promise.all(all.map((node) => scheduleRepairs(node, undefined)));
        expect(await found()).toEqual([1]);
      },
      MS_MAX,
    );

    test(
      'receives it from a manual repair, which can be resumed',
      async () => {
        await missed(2);
        expect(await found()).not.toContain(2);
        const { other } = theNodes();
        const repair = ['ring', 'repair', '--ring', theRing().file, '--node', other.name];
        const status = async () => (await piclIdp(['ring', 'status', '--ring', theRing().file])).stdout;
        expect(await status()).toMatch(/missed \d+ writes/);
        const begun = new Date().toISOString();
        const { code, stdout } = await piclIdp(repair);
        expect({ code, last: stdout.trim().split('\n').at(-1) }).toMatchObject({
          code: 0,
          last: expect.stringMatching(/: repaired$/),
        });
        expect(await found()).toContain(2);
        expect(await status()).not.toMatch(/missed/);
        const again = await piclIdp([...repair, '--begun', begun]);
        expect(again.stdout).toContain(`${other.name}: picl: already repaired`);
        expect(again.stdout).not.toContain(': repairing\n');
      },
      MS_MAX,
    );
  });
}

async function withSession<Result>(
  ring: TestCluster,
  node: TestNode,
  use: (session: Awaited<ReturnType<typeof openCqlSession>>) => Promise<Result>,
): Promise<Result> {
  const target = ringFileTarget(ring.file, { contact: { host: node.address, port: node.cqlPort } });
  const session = await openCqlSession(target.contact, await target.login('operator'));
  try {
    return await use(session);
  } finally {
    await session.close();
  }
}
