/** Tests user assignments on simulated Cassandra. */

import { describe, expect, jest, test } from '@jest/globals';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import type { AssignmentStore } from '../../../../app/storage/assignment-ports.ts';
import { createCassandraAssignmentReader } from '../../../../app/storage/cassandra/assignments/reader.ts';
import { ASSIGNMENT_STATEMENTS } from '../../../../app/storage/cassandra/assignments/statements.ts';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { createCassandraStore } from '../../../../app/storage/cassandra/store.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { assignUser } from '../../../support/stores.ts';
import { describeAssignments } from '../assignment-conformance.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';
import { confirmationsOf } from './test-store.ts';

const client = simulatedCassandra();

let lastTime = 0;
/** The store orders assignments and revocations by time. Unlike Cassandra, the simulation can do several in one millisecond. */
function advancingClock(): number {
  lastTime = Math.max(lastTime + 1, Date.now());
  return lastTime;
}

const openStore = (cluster: CassandraClient, now = advancingClock) =>
  createCassandraStore({
    client: cluster,
    confirmations: confirmationsOf(cluster),
    region: 'simulated',
    now,
    sessionIdleMs: 1000,
  });

describeAssignments('simulated Cassandra', async () => ({
  store: openStore(client),
  close: async () => undefined,
}));

test('a token server stops using a revoked node within five seconds', async () => {
  const store = openStore(client);
  const reader = createCassandraAssignmentReader({ client, now: Date.now });
  const user = { service: 'sync-1.5', email: 'revoked@accounts.example' };
  const node = 'https://revoked.example.org';
  await store.addNode(user.service, { node, capacity: 10 });
  const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
  await store.assignUser(user, { seen: undefined, claims, node });
  const hasNode = async () => (await reader.findUser(user)).user?.hasNode;
  let at = performance.now();
  const clock = jest.spyOn(performance, 'now').mockImplementation(() => at);
  try {
    expect(await hasNode()).toBe(true);
    await store.updateNode(user.service, { node, revokedAt: Date.now() + 3_600_000 });
    at += 5000;
    expect(await hasNode()).toBe(false);
  } finally {
    clock.mockRestore();
  }
});

test('a stale node list does not unassign the users of a new node', async () => {
  const store = openStore(client);
  const elsewhere = openStore(client);
  const user = { service: 'sync-1.5', email: 'early@accounts.example' };
  const node = 'https://new.example.org';
  const clock = jest.spyOn(performance, 'now').mockReturnValue(performance.now());
  try {
    await elsewhere.confirmedUser(user, { clientAddress: 'any' });
    await store.addNode(user.service, { node, capacity: 10 });
    await store.assignUser(user, {
      seen: undefined,
      claims: { generation: 1n, keysChangedAt: 1n, clientState: 'aa' },
      node,
    });
    expect((await elsewhere.confirmedUser(user, { clientAddress: 'any' })).user).toMatchObject({ node, hasNode: true });
  } finally {
    clock.mockRestore();
  }
});

test('a burst of first sign-ins reserves slots and uids in a few LWTs', async () => {
  const lwtCounts = new Map<string, number>();
  const counting: CassandraClient = {
    ...client,
    executeSerial: (cql, ...others) => {
      const table = /UPDATE (\S+)/.exec(cql)?.[1] ?? '';
      lwtCounts.set(table, (lwtCounts.get(table) ?? 0) + 1);
      return client.executeSerial(cql, ...others);
    },
  };
  const store = openStore(counting);
  const service = 'sync-1.5';
  for (const { node } of await store.nodesOf(service)) await store.updateNode(service, { node, closed: true });
  await store.addNode(service, { node: 'https://burst.example.org', capacity: 1000 });
  const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
  const signIn = (number: number) =>
    store.assignUser({ service, email: `burst${number}@accounts.example` }, { seen: undefined, claims });
  const outcomes = await Promise.all(Array.from({ length: 200 }, (_, number) => signIn(number)));
  expect(outcomes.filter(({ outcome }) => outcome !== 'assigned')).toEqual([]);
  expect(lwtCounts.get('picl_claims.numbers')).toBeLessThan(10);
});

test("a recount never understates a node's load while slots are reserved", async () => {
  const cluster = simulatedCassandra();
  const first = openStore(cluster);
  const second = openStore(cluster);
  const service = 'sync-1.5';
  const node = 'https://node.example.org';
  await first.addNode(service, { node, capacity: 1000 });
  const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
  const signIn = (email: string) => first.assignUser({ service, email }, { seen: undefined, claims });
  const load = async () => (await second.nodesOf(service)).map((one) => one.load);
  let at = performance.now();
  const clock = jest.spyOn(performance, 'now').mockImplementation(() => at);
  try {
    await signIn('before@accounts.example');
    await second.recountNodes({ service });
    expect(await load()).toEqual([1]);
    at += 5000;
    for (const name of ['a', 'b', 'c']) await signIn(`${name}@accounts.example`);
    expect((await load())[0]).toBeGreaterThanOrEqual(4);
    await first.close();
    expect(await load()).toEqual([4]);
    await second.recountNodes({ service });
    expect(await load()).toEqual([4]);
  } finally {
    clock.mockRestore();
  }
});

describe('an assignment whose response was lost', () => {
  const service = 'sync-1.5';
  const node = 'https://node.example.org';
  const user = { service, email: 'somebody@accounts.example' };
  const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
  interface FaultControls {
    /** Applies the LWT. */
    make(): Promise<unknown>;
    /** Moves the clock past the deadline, so that the outcome cannot be read back. */
    endStep(): void;
    readonly store: AssignmentStore;
  }
  /** Assigns one user through a client that loses the LWT's response. */
  const assignedIn = async (inject: (trouble: FaultControls) => Promise<void>) => {
    const cluster = simulatedCassandra();
    const store = openStore(cluster);
    await store.addNode(service, { node, capacity: 10 });
    const faulty: CassandraClient = {
      ...cluster,
      executeSerial: async (cql, ...others) => {
        if (cql !== ASSIGNMENT_STATEMENTS.createAssignment) return cluster.executeSerial(cql, ...others);
        await inject({ make: () => cluster.executeSerial(cql, ...others), endStep: () => (at += HOUR_MS), store });
        throw new StoreUnavailable('no answer', { outcomeUnknown: true });
      },
    };
    let at = Date.now();
    const writer = openStore(faulty, () => at);
    const ending = await writer.assignUser(user, { seen: undefined, claims }).then(
      ({ outcome }) => outcome,
      () => 'unknown',
    );
    const users = async () => {
      await store.recountNodes({ service });
      return (await store.nodesOf(service))[0]?.load;
    };
    return { store, ending, users };
  };
  const purge = async (store: AssignmentStore) => {
    const left = await store.leftData(service, { leftBefore: Date.now() + 2 * HOUR_MS, rowsMax: 10 });
    for (const data of left) await store.forgetData(service, data);
    return left.length;
  };

  test('holds no slot and is purged if it was not applied', async () => {
    const { store, ending, users } = await assignedIn(async ({ endStep }) => endStep());
    expect([ending, await users()]).toEqual(['unknown', 0]);
    expect([await purge(store), await users()]).toEqual([1, 0]);
  });

  test('holds no slot if Cassandra rejected it', async () => {
    const { ending, users } = await assignedIn(async ({ endStep }) => {
      endStep();
      throw new StoreUnavailable('busy');
    });
    expect([ending, await users()]).toEqual(['unknown', 0]);
  });

  test('is never purged if it was applied', async () => {
    const { store, ending, users } = await assignedIn(async ({ make, endStep }) => {
      await make();
      endStep();
    });
    expect([ending, await purge(store), await users()]).toEqual(['unknown', 0, 1]);
  });

  test('keeps its slot if it was updated before the read-back', async () => {
    const { store, ending, users } = await assignedIn(async ({ make, store }) => {
      await make();
      const { user: seen } = await store.findUser(user);
      if (seen !== undefined) await store.raiseUser(user, { seen, claims: { ...claims, generation: 2n } });
    });
    expect([ending, await purge(store), await users()]).toEqual(['moved', 0, 1]);
  });
});

test('does not reuse uids after the cluster has lost its data', async () => {
  const uidAt = async (at: number) => {
    const store = openStore(simulatedCassandra(), () => at);
    const service = 'sync-1.5';
    const node = 'https://node.example.org';
    await store.addNode(service, { node, capacity: 10 });
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: 'aa' };
    const user = { service, email: 'somebody@accounts.example' };
    const assigned = await store.assignUser(user, { seen: undefined, claims });
    return assigned.outcome === 'assigned' ? assigned.user.uid : 0;
  };
  const before = await uidAt(Date.now());
  expect(before).toBeGreaterThan(0);
  expect(await uidAt(Date.now() + 3_600_000)).toBeGreaterThan(before);
});

test("a node's revocation discards the reserved uids", async () => {
  const at = Date.now();
  const store = openStore(simulatedCassandra(), () => at);
  const service = 'sync-1.5';
  const node = 'https://node.example.org';
  await store.addNode(service, { node, capacity: 10 });
  const first = await assignUser(store, 'first', { node });
  expect(await assignUser(store, 'second', { node })).toBe(first + 1);
  await store.updateNode(service, { node, revokedAt: at + 1 });
  expect(await assignUser(store, 'third', { node })).toBe(first + 100);
});
