/** Tests connecting to real Cassandra with correct settings, and the diagnosis of each wrong setting. */

import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import type { Client } from 'cassandra-driver';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { connectCassandra } from '../../../../app/storage/cassandra/connect.ts';
import { type CassandraStoreSettings, connectDriver } from '../../../../app/storage/cassandra/driver.ts';
import { findCassandraFailure } from '../../../../app/storage/cassandra/errors.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { openOperatorSession } from '../../../../tools/prove/environment/operator.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { until } from '../../../../tools/waiting.ts';
import { closeConnections } from '../../../support/cassandra/close-connections.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const READ = 'SELECT uid, created_at, dead_at, WRITETIME(uid) AS written_at FROM picl.sessions WHERE stored_id = ?';
const WRITE = 'INSERT INTO picl.sessions (stored_id, uid, created_at) VALUES (?, ?, ?) USING TTL 60 AND TIMESTAMP ?';
/** Generous, because six Cassandra nodes and the tests share two cores. */
const REQUEST_TIMEOUT_MS = 10_000;
const TEST_TIMEOUT_MS = 60_000;
const HERE = 'us-east-1';
const THERE = 'us-west-2';

describeRing('connecting to Cassandra', () => {
  let cluster: TestCluster;
  let folder: string;
  const clients: CassandraClient[] = [];

  beforeAll(async () => {
    cluster = await useTestCluster();
    folder = tempDir();
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(async () => {
    await cluster?.close();
  });
  afterEach(async () => {
    for (const client of clients.splice(0)) await client.close();
  });

  const settingsOf = (
    role: 'dbwriter' | 'webhead',
    settings: Partial<CassandraStoreSettings> = {},
  ): CassandraStoreSettings => ({
    ...cluster.settings(HERE, role),
    CASSANDRA_REQUEST_MS_MAX: REQUEST_TIMEOUT_MS,
    ...settings,
  });
  const open = async (settings: CassandraStoreSettings) => {
    const opened = await connectCassandra({ settings, now: Date.now, log: SILENT });
    clients.push(opened.client);
    return opened;
  };
  /** Writes a copy of the dbwriter's secret with some fields overridden. */
  const loginWith = async (fields: object, mode = 0o600): Promise<Partial<CassandraStoreSettings>> => {
    const file = join(folder, `${randomBytes(4).toString('hex')}.json`);
    const path = settingsOf('dbwriter').CASSANDRA_ROLE_SECRET.slice('file:'.length);
    await writeFile(file, JSON.stringify({ ...JSON.parse(await readFile(path, 'utf8')), ...fields }), { mode });
    return { CASSANDRA_ROLE_SECRET: `file:${file}` };
  };
  const diagnose = async (settings: CassandraStoreSettings) => {
    const error = await open(settings).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    expect(error).toBeInstanceOf(StoreUnavailable);
    return findCassandraFailure(error);
  };
  /** Returns the node of each open connection of this process. */
  const connectedTo = () => {
    const handles = (process as unknown as { _getActiveHandles(): Partial<Socket>[] })._getActiveHandles();
    return handles.flatMap(({ remoteAddress }) => cluster.nodes.find(({ address }) => address === remoteAddress) ?? []);
  };
  const nodesHere = () => settingsOf('dbwriter').CASSANDRA_CONTACT_POINTS;

  test(
    'a node knows itself by the IP address in its certificate',
    async () => {
      const operator = await openOperatorSession(cluster, HERE);
      const rows = await operator.execute('SELECT hostname FROM system_views.gossip_info').finally(operator.close);
      const addresses = cluster.nodes.filter(({ dataCentre }) => dataCentre === HERE).map(({ address }) => address);
      expect(rows.map(({ hostname }) => hostname)).toEqual(expect.arrayContaining(addresses));
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'a write is visible to local and confirmation reads',
    async () => {
      const { client, confirmations } = await open(settingsOf('dbwriter'));
      const id = randomBytes(8).toString('hex');
      const writtenAt = client.timestamp();
      await client.write(WRITE, [id, 'a', 1_700_000_000_000, writtenAt]);
      const row = { uid: 'a', created_at: 1_700_000_000_000, dead_at: null, written_at: writtenAt };
      expect(await client.read(READ, [id])).toEqual([row]);
      expect(await confirmations.rows(READ, [id], { clientAddress: '192.0.2.1' })).toEqual([row]);
      expect([client.dataCentres('picl'), client.dataCentres('picl_claims'), client.dataCentres('none')]).toEqual([
        expect.arrayContaining([HERE, THERE]),
        expect.arrayContaining([HERE, THERE]),
        [],
      ]);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'the second of two conflicting LWTs gets the current row',
    async () => {
      const { client, confirmations } = await open(settingsOf('dbwriter'));
      const email = `${randomBytes(8).toString('hex')}@example.org`;
      const claim = (uid: string) =>
        client.executeSerial(
          "UPDATE picl_claims.accounts USING TTL 60 SET state = 'live', uid = ? WHERE normalized_email = ? IF state = null",
          [uid, email],
          'global',
        );
      expect(await claim('first')).toEqual({ applied: true });
      expect(await claim('second')).toEqual({ applied: false, row: { state: 'live' } });
      const found = await confirmations.claims(
        'SELECT uid, verified_by FROM picl_claims.accounts WHERE normalized_email = ?',
        [email],
        { clientAddress: '192.0.2.1' },
      );
      expect(found).toEqual([{ uid: 'first', verified_by: null }]);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'connects only to local nodes',
    async () => {
      const { client } = await open(settingsOf('webhead'));
      await Promise.all(Array.from({ length: 30 }, (_, index) => client.read(READ, [`${index}`])));
      expect(connectedTo().map(({ dataCentre }) => dataCentre)).toEqual([HERE, HERE, HERE]);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'a read-only role cannot write, and the error names the missing permission',
    async () => {
      const { client } = await open(settingsOf('webhead'));
      const error = await client.write(WRITE, ['x', 'a', 1, client.timestamp()]).catch((thrown: unknown) => thrown);
      expect(findCassandraFailure(error)).toMatchObject({
        kind: 'rights',
        what: expect.stringContaining('has no MODIFY permission on <table picl.sessions>'),
        remedy: expect.stringContaining('picl-idp cluster init'),
      });
      expect(error).toMatchObject({ outcomeUnknown: false });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'rejects an unknown data center and lists the existing ones',
    async () => {
      const fault = await diagnose(settingsOf('dbwriter', { CASSANDRA_DATA_CENTRE: 'us-esat-1' }));
      expect(fault?.kind).toBe('data-centre');
      expect(fault?.what).toMatch(
        /^the cluster has no data center us-esat-1, only (us-east-1, us-west-2|us-west-2, us-east-1)/,
      );
    },
    TEST_TIMEOUT_MS,
  );

  test(
    "rejects another region's data center instead of silently using it",
    async () => {
      const fault = await diagnose(settingsOf('dbwriter', { CASSANDRA_DATA_CENTRE: THERE }));
      expect(fault?.kind).toBe('data-centre');
      expect(fault?.what).toMatch(/^Cassandra node \S+ is in data center us-east-1, not in us-west-2$/);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'rejects node certificates from an untrusted CA',
    async () => {
      const nodes = join(cluster.description.secretsFolder, 'ring-authority/nodes.json');
      const { certificatePem } = JSON.parse(await readFile(nodes, 'utf8'));
      const login = await loginWith({ authorityPem: certificatePem });
      expect(await diagnose(settingsOf('dbwriter', login))).toMatchObject({
        kind: 'authority',
        what: expect.stringContaining(`the CA in ${login.CASSANDRA_ROLE_SECRET} did not sign`),
      });
    },
    TEST_TIMEOUT_MS,
  );

  test.each([
    ['a wrong password', { password: 'f'.repeat(64) }],
    ['an unknown role', { username: 'nobody' }],
  ])(
    'reports %s without revealing the password',
    async (_name, fields) => {
      const fault = await diagnose(settingsOf('dbwriter', await loginWith(fields)));
      expect(fault?.kind).toBe('login');
      expect(fault?.remedy).toContain('picl-idp cluster init');
      expect(JSON.stringify(fault)).not.toContain('ffff');
    },
    TEST_TIMEOUT_MS,
  );

  test('rejects a secret that is readable by others or has an invalid field', async () => {
    expect(await diagnose(settingsOf('dbwriter', await loginWith({}, 0o644)))).toMatchObject({
      kind: 'secret',
      what: expect.stringContaining('has mode 644, allowed: 600 or 400'),
    });
    expect(await diagnose(settingsOf('dbwriter', await loginWith({ authorityPem: 'none' })))).toMatchObject({
      kind: 'secret',
      what: expect.stringContaining('authorityPem'),
    });
  });

  test(
    'rejects a load balancer and names the node behind it',
    async () => {
      const [behind = ''] = nodesHere();
      const { CASSANDRA_PORT } = settingsOf('dbwriter');
      const loadBalancer = createServer((client) => {
        const server = connect(CASSANDRA_PORT, behind);
        for (const [one, other] of [
          [client, server],
          [server, client],
        ] as const)
          one.on('error', () => other.destroy()).pipe(other);
      });
      const { address, port } = await listening(loadBalancer);
      const fault = await diagnose(
        settingsOf('dbwriter', { CASSANDRA_CONTACT_POINTS: [address], CASSANDRA_PORT: port }),
      );
      loadBalancer.close();
      expect(fault).toMatchObject({
        kind: 'address',
        what: expect.stringMatching(
          new RegExp(`^the Cassandra node reached at ${address} has the address .*${behind}`),
        ),
        remedy: "list the nodes' own addresses in CASSANDRA_CONTACT_POINTS, not a load balancer",
      });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'reports a port that does not speak TLS',
    async () => {
      const other = createServer((socket) => socket.on('error', () => undefined).end('SSH-2.0-none\r\n'));
      const { address, port } = await listening(other);
      const fault = await diagnose(
        settingsOf('dbwriter', { CASSANDRA_CONTACT_POINTS: [address], CASSANDRA_PORT: port }),
      );
      other.close();
      expect(fault?.kind).toBe('certificate');
      expect(fault?.remedy).toBe('set CASSANDRA_PORT to the port for CQL over TLS');
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'leaks no connections after a close or a failed start',
    async () => {
      const { client } = await open(settingsOf('dbwriter'));
      await client.close();
      await diagnose(settingsOf('dbwriter', { CASSANDRA_DATA_CENTRE: 'us-esat-1' }));
      await diagnose(settingsOf('dbwriter', { CASSANDRA_DATA_CENTRE: THERE }));
      await diagnose(settingsOf('dbwriter', await loginWith({ username: 'nobody' })));
      await wait(500);
      expect(connectedTo()).toEqual([]);
      clients.length = 0;
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'connects although one contact point is down',
    async () => {
      const { client } = await open(
        settingsOf('dbwriter', { CASSANDRA_CONTACT_POINTS: ['127.0.39.1', ...nodesHere()] }),
      );
      expect(await client.read(READ, ['none'])).toEqual([]);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'reconnects the control connection once at a time when all connections close repeatedly',
    async () => {
      const driver = await connectDriver(settingsOf('webhead'), { log: SILENT, connectionErrors: new Map() });
      const client = driver.client as Client;
      const attempts = { running: 0, overlapping: 0, succeeded: 0 };
      client.on('log', (_level, _source, message: string) => {
        if (message.startsWith('Trying to acquire a connection') && attempts.running++ > 0) attempts.overlapping++;
        if (/and up to date$|could not reconnect, scheduling/.test(message)) attempts.running--;
        if (message.endsWith('and up to date')) attempts.succeeded++;
      });
      try {
        for (let round = 0; round < 5; round++) {
          const before = attempts.succeeded;
          closeConnections(driver);
          await until('the driver to reconnect', () => attempts.succeeded > before, { timeoutMs: 30_000 });
          expect(attempts.overlapping).toBe(0);
          // A negative count means that the driver has reworded its first message.
          expect(attempts.running).toBeGreaterThanOrEqual(0);
        }
      } finally {
        await driver.shutdown();
      }
    },
    TEST_TIMEOUT_MS,
  );
});

async function listening(server: Server): Promise<{ address: string; port: number }> {
  const address = '127.0.39.9';
  await new Promise<void>((resolve) => server.listen(0, address, resolve));
  return { address, port: (server.address() as { port: number }).port };
}
