/** Tests the order, retries and resumption of manual repairs. */

import { expect, test } from '@jest/globals';
import type { ClusterPlan } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { NodeResult } from '../../../../app/cassandra/node/commands/table.ts';
import { type RepairProgress, repairCluster } from '../../../../cli/cassandra/ring/repair/repair.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';

const NODES = ['ring-1', 'ring-2'].map((name, index) => ({
  name,
  dataCentre: 'us-east-1',
  rack: `use1-az${index + 1}`,
  address: `198.18.1.${index + 1}`,
  cqlPort: 9042,
  seed: true,
}));
const PLAN: ClusterPlan = {
  name: 'test',
  dataCentres: [{ name: 'us-east-1', holds: 'everything', replicationFactor: 2 }],
  nodes: NODES,
};
type Row = Readonly<Record<string, unknown>>;

interface RepairCase {
  /** The nodes that are left after a loss. The repair skips the others. */
  readonly survivors?: ClusterPlan;
  readonly only?: string;
  readonly since?: number;
  /** The repair states of successive polls. Later polls return `done`. */
  readonly looks?: readonly Partial<NodeResult<'repair-look'>>[];
  /** The live nodes of successive polls. */
  readonly live?: readonly (readonly string[])[];
  /** Rows of Cassandra's repair history. */
  readonly repairs?: readonly Row[];
}

async function repairing(repairCase: RepairCase) {
  const { survivors, only, since, looks = [], live = [], repairs = [] } = repairCase;
  const startedAt = 1;
  const seen = [...live];
  const toCome = [...looks];
  const told: string[] = [];
  const asked: unknown[] = [];
  const noted: string[] = [];
  let now = 0;
  const hosts = stubNodeHosts({
    status: async () => ({
      live: seen.shift() ?? NODES.map(({ address }) => address),
      keyspaces: ['system', 'system_auth', 'picl', 'picl_claims'],
    }),
    'repair-begin': async ({ name }, { keyspace, ranges }) => ({
      number: asked.push(`${name} ${keyspace} ${ranges}`),
      startedAt,
    }),
    'repair-look': async () => ({ state: 'done', said: 'well', startedAt, ...toCome.shift() }),
    'repair-note': async ({ name }) => {
      noted.push(name);
      return {};
    },
  });
  const repaired = repairCluster({
    plan: survivors ?? PLAN,
    withoutAway: survivors !== undefined,
    hosts,
    since,
    selectedNode: NODES.find(({ name }) => name === only),
    session: { read: async (cql) => (cql.includes('parent_repair_history') ? repairs : [PART]) },
    clock: {
      now: () => now,
      sleep: async (ms) => {
        now += ms;
      },
    },
    onProgress: ({ node, keyspace = '', state, detail = '' }: RepairProgress) =>
      told.push([node, keyspace, state, detail].filter((word) => word !== '').join(' ')),
  });
  const error = await repaired.then(
    () => undefined,
    (fault: Error) => fault.message,
  );
  return { told, asked, noted, error };
}

/** A history row of a repair that the first node coordinated. */
const PART = { table_name: 'accounts', parent_id: 'a', coordinator: '198.18.1.1' };
const BY_HAND = { repairPaxos: 'true', paxosOnly: 'false', primaryRange: 'true' };

test("repairs each node's primary ranges by keyspace, claims first", async () => {
  const { asked, noted } = await repairing({});
  expect(asked).toEqual([
    'ring-1 picl_claims primary',
    'ring-1 picl primary',
    'ring-1 system_auth primary',
    'ring-2 picl_claims primary',
    'ring-2 picl primary',
    'ring-2 system_auth primary',
  ]);
  expect(noted).toEqual(['ring-1', 'ring-2']);
});

test('repairs all ranges of a single node', async () =>
  expect(await repairing({ only: 'ring-2' })).toMatchObject({
    asked: ['ring-2 picl_claims own', 'ring-2 picl own', 'ring-2 system_auth own'],
    noted: ['ring-2'],
  }));

test('skips a keyspace whose other replicas are all lost', async () => {
  const survivors: ClusterPlan = {
    ...PLAN,
    dataCentres: [...PLAN.dataCentres, { name: 'us-east-2', holds: 'claims', replicationFactor: 1 }],
    nodes: NODES.map((node) => (node.name === 'ring-2' ? { ...node, dataCentre: 'us-east-2' } : node)),
  };
  expect((await repairing({ survivors, only: 'ring-1' })).asked).toEqual([
    'ring-1 picl_claims own',
    'ring-1 system_auth own',
  ]);
  const alone = { ...PLAN, nodes: NODES.slice(0, 1) };
  expect(await repairing({ survivors: alone, only: 'ring-1' })).toMatchObject({ asked: [], error: undefined });
});

test('waits for and names a node that is down', async () => {
  const { told } = await repairing({ only: 'ring-1', live: [['198.18.1.1']] });
  expect(told.slice(0, 2)).toEqual(['ring-1 waiting ring-1 does not see ring-2 up', 'ring-1 picl_claims begun']);
});

test.each([
  [{ state: 'failed', said: 'a replica is down' }, 'the repair of picl_claims on ring-1 failed: a replica is down'],
  [
    { state: 'unknown', startedAt: 2 },
    'the repair of picl_claims on ring-1 failed: Cassandra restarted during the repair',
  ],
  // After the restart, the number refers to a different repair.
  [
    { state: 'done', startedAt: 2 },
    'the repair of picl_claims on ring-1 failed: Cassandra restarted during the repair',
  ],
] as const)('fails without recording a repair whose state is %j', async (ends, message) =>
  expect(await repairing({ looks: [ends, ends, ends] })).toMatchObject({ error: message, noted: [] }),
);

test('retries a failed repair, and prints the reason without token ranges', async () => {
  const said = 'Repair session 1 for range [(-9,-3], (4,8]] failed with error TIMEOUT';
  const { told, error, noted } = await repairing({ only: 'ring-1', looks: [{ state: 'failed', said }] });
  expect({ error, noted }).toEqual({ error: undefined, noted: ['ring-1'] });
  expect(told[1]).toBe('ring-1 picl_claims waiting retrying: Repair session 1 failed with error TIMEOUT');
});

test('waits for a queued repair', async () =>
  expect(await repairing({ only: 'ring-1', looks: [{ state: 'unknown' }, { state: 'running' }] })).toMatchObject({
    error: undefined,
    noted: ['ring-1'],
  }));

test('skips finished manual repairs when resuming, but not failed or scheduled ones', async () => {
  const done = { finished_at: new Date(), exception_message: null, options: BY_HAND };
  const again = async (row: Row) => (await repairing({ since: 1, repairs: [row] })).asked.length;
  expect(await again(done)).toBe(3);
  expect(await again({ ...done, exception_message: 'a replica is down' })).toBe(6);
  expect(await again({ ...done, options: { ...BY_HAND, repairPaxos: 'false' } })).toBe(6);
});
