/** Tests the client on real Cassandra with paused and killed nodes, full disks, partitions and fences. */

import { randomBytes } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import type { Confirmations } from '../../../../app/storage/cassandra/confirmation.ts';
import { connectCassandra } from '../../../../app/storage/cassandra/connect.ts';
import { findCassandraFailure } from '../../../../app/storage/cassandra/errors.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { createRandom } from '../../../../tools/prove/workload/random.ts';
import { simulateFullDisk } from '../../../../tools/rigs/cassandra/management.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { until } from '../../../../tools/waiting.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { SEED } from '../../../support/seed.ts';
import { SILENT } from '../../../support/store-fixture.ts';

const HERE = 'us-east-1';
const THERE = 'us-west-2';
/** Generous, because six Cassandra nodes and the tests share two cores. */
const REQUEST_TIMEOUT_MS = 5000;
/** Enough writes that every node coordinates some. */
const WRITES_TO_ALL = 60;
const TEST_TIMEOUT_MS = 600_000;
const POLLING = { timeoutMs: TEST_TIMEOUT_MS, intervalMs: 250 };
const REQUESTER = { clientAddress: '192.0.2.1' };

const READ = 'SELECT uid FROM picl.sessions WHERE stored_id = ?';
const WRITE = 'INSERT INTO picl.sessions (stored_id, uid) VALUES (?, ?) USING TTL 600 AND TIMESTAMP ?';
const READ_CLAIM = 'SELECT uid FROM picl_claims.accounts WHERE normalized_email = ?';
const CLAIM =
  "UPDATE picl_claims.accounts USING TTL 600 SET state = 'live', uid = ? WHERE normalized_email = ? IF state = null";
const FENCE =
  "INSERT INTO picl.fences (scope, region, fenced, at, reason) VALUES ('all', ?, ?, ?, 'a test') USING TIMESTAMP ?";
const READ_FENCE = "SELECT fenced FROM picl.fences WHERE scope = 'all' AND region = ?";

describeRing('the Cassandra client under faults', () => {
  let cluster: TestCluster;
  let client: CassandraClient;
  /** A client in the other region. */
  let other: CassandraClient;
  let confirmations: Confirmations;
  let settings: ReturnType<TestCluster['settings']>;

  beforeAll(async () => {
    cluster = await useTestCluster();
    settings = { ...cluster.settings(HERE, 'dbwriter'), CASSANDRA_REQUEST_MS_MAX: REQUEST_TIMEOUT_MS };
    ({ client, confirmations } = await connectCassandra({ settings, now: Date.now, log: SILENT }));
    ({ client: other } = await connectCassandra({
      settings: cluster.settings(THERE, 'dbwriter'),
      now: Date.now,
      log: SILENT,
    }));
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(async () => {
    await client?.close();
    await other?.close();
    await cluster?.close();
  });

  const newId = () => randomBytes(8).toString('hex');
  const nodesHere = () => cluster.nodes.filter(({ dataCentre }) => dataCentre === HERE);
  const writeAndRead = async () => {
    const id = newId();
    await client.write(WRITE, [id, 'a', client.timestamp()]);
    expect(await client.read(READ, [id])).toEqual([{ uid: 'a' }]);
  };
  const failureOf = async (pending: Promise<unknown>) => {
    const error = await pending.then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    expect(error).toBeInstanceOf(StoreUnavailable);
    return { kind: findCassandraFailure(error)?.kind, outcomeUnknown: (error as StoreUnavailable).outcomeUnknown };
  };

  test(
    'reads and plain writes continue while one of three nodes is paused',
    async () => {
      const [node] = nodesHere();
      if (node === undefined) throw new RangeError('no node');
      await writeAndRead();
      await cluster.freeze(node);
      try {
        for (let round = 0; round < 30; round += 1) await writeAndRead();
      } finally {
        await cluster.thaw(node);
      }
      await cluster.waitUntilAllUp();
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'a full disk in any region makes writes unavailable until it has space again',
    async () => {
      const full = cluster.nodes.find(({ dataCentre }) => dataCentre === THERE);
      if (full === undefined) throw new RangeError('no node');
      // Nodes learn of the full disk at different times, and any of them may coordinate.
      const refused = async () => {
        const writes = Array.from({ length: WRITES_TO_ALL }, (_, number) => {
          const region = number % 2 === 0 ? client : other;
          return region.write(WRITE, [newId(), 'a', region.timestamp()]);
        });
        return (await Promise.allSettled(writes)).filter(({ status }) => status === 'rejected').length;
      };
      await simulateFullDisk(full, true);
      try {
        await until('writes to be rejected', async () => (await refused()) === WRITES_TO_ALL, POLLING);
        const refusal = await failureOf(client.write(WRITE, [newId(), 'a', client.timestamp()]));
        expect(refusal).toEqual({ kind: 'full', outcomeUnknown: false });
      } finally {
        await simulateFullDisk(full, false);
      }
      await until('writes to be accepted', async () => (await refused()) === 0, POLLING);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'during a partition, local requests succeed and cross-region requests fail with the cause',
    async () => {
      await cluster.cut(HERE, THERE);
      try {
        await writeAndRead();
        const claimed = await failureOf(client.executeSerial(CLAIM, ['a', newId()], 'global'));
        expect(claimed.kind).toMatch(/^(other-region|slow)$/);
        expect((await failureOf(confirmations.rows(READ, ['none'], REQUESTER))).outcomeUnknown).toBe(false);
        await failureOf(confirmations.claims(READ_CLAIM, ['none'], REQUESTER));
        // Once the nodes detect the partition, an LWT fails before it is proposed.
        await until(
          'the LWT to be rejected',
          async () => {
            const { kind, outcomeUnknown } = await failureOf(client.executeSerial(CLAIM, ['a', newId()], 'global'));
            return kind === 'other-region' && !outcomeUnknown;
          },
          POLLING,
        );

        await client.write(FENCE, [THERE, true, Date.now(), client.timestamp()]);
        await until(
          'a confirmation read',
          () =>
            confirmations.rows(READ, ['none'], REQUESTER).then(
              (rows) => rows.length === 0,
              () => false,
            ),
          POLLING,
        );
        expect(await confirmations.claims(READ_CLAIM, ['none'], REQUESTER)).toEqual([]);
        await failureOf(client.executeSerial(CLAIM, ['a', newId()], 'global'));
      } finally {
        await cluster.heal(HERE, THERE);
        await client.write(FENCE, [THERE, false, Date.now(), client.timestamp()]);
      }
      await cluster.waitUntilAllUp();
      // The fence and the unfence replicate late, so wait for the second.
      await until(
        'no fence',
        () =>
          other.read(READ_FENCE, [THERE]).then(
            ([row]) => row?.['fenced'] === false,
            () => false,
          ),
        POLLING,
      );
      expect(await client.executeSerial(CLAIM, ['a', newId()], 'global')).toEqual({ applied: true });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'a fenced region rejects all requests until it is unfenced',
    async () => {
      try {
        await other.write(FENCE, [HERE, true, Date.now(), other.timestamp()]);
        await until(
          'reads to fail',
          () =>
            client.read(READ, ['none']).then(
              () => false,
              () => true,
            ),
          POLLING,
        );
        expect(await failureOf(client.read(READ, ['none']))).toEqual({ kind: 'fenced', outcomeUnknown: false });
        expect(await failureOf(client.write(WRITE, ['x', 'a', client.timestamp()]))).toMatchObject({ kind: 'fenced' });
        expect(await failureOf(client.executeSerial(CLAIM, ['a', 'x'], 'global'))).toMatchObject({ kind: 'fenced' });
      } finally {
        await other.write(FENCE, [HERE, false, Date.now(), other.timestamp()]);
      }
      await until(
        'reads to succeed',
        () =>
          client.read(READ, ['none']).then(
            () => true,
            () => false,
          ),
        POLLING,
      );
      await writeAndRead();
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'survives one killed node, reports lost quorum after a second, and recovers when both restart',
    async () => {
      const [first, second] = nodesHere();
      if (first === undefined || second === undefined) throw new RangeError('no node');
      const random = createRandom(SEED);
      const pending = Array.from({ length: 100 }, () => wait(random.below(1000)).then(writeAndRead));
      await cluster.kill(first);
      // A coordinator may time out waiting for the killed node. Requests may fail, but never return wrong data.
      for (const result of await Promise.allSettled(pending))
        if (result.status === 'rejected') expect(result.reason).toBeInstanceOf(StoreUnavailable);
      await until(
        'all requests to succeed',
        async () => {
          const round = await Promise.allSettled(Array.from({ length: 30 }, writeAndRead));
          return round.every(({ status }) => status === 'fulfilled');
        },
        POLLING,
      );
      for (let round = 0; round < 30; round += 1) await writeAndRead();
      await cluster.kill(second);
      await until(
        'the loss of quorum',
        async () => (await failureOf(client.read(READ, ['none']))).kind === 'half-up',
        POLLING,
      );
      const opening = await connectCassandra({ settings, now: Date.now, log: SILENT }).catch(
        (thrown: unknown) => thrown,
      );
      const fault = findCassandraFailure(opening);
      expect(fault?.kind).toBe('half-up');
      expect(fault?.what).toContain(`${first.address} down`);
      expect(fault?.what).toContain(`${second.address} down`);
      await Promise.all([cluster.start(first), cluster.start(second)]);
      await cluster.waitUntilAllUp();
      await until(
        'recovery',
        () =>
          writeAndRead().then(
            () => true,
            () => false,
          ),
        POLLING,
      );
    },
    TEST_TIMEOUT_MS,
  );
});
