/** Tests access control and runtime reconfiguration on real Cassandra nodes that use the rendered configuration. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import cassandra from 'cassandra-driver';
import { runNodeCommand } from '../../../../../app/cassandra/node/commands/table.ts';
import {
  applyRuntimeSettings,
  diffRuntimeSettings,
  reloadCertificates,
} from '../../../../../app/cassandra/node/configuration/running.ts';
import {
  createManagementClient,
  jmxWrite,
  MANAGEMENT_ORIGIN,
  type ManagementClient,
} from '../../../../../app/cassandra/node/management/client.ts';
import type { TestNode } from '../../../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../../tools/rigs/cassandra/use-cluster.ts';
import { describeRing } from '../../../../support/cassandra/describe-ring.ts';

/** Allows for a host that is busy running a cluster. */
const ANSWER_MS_MAX = 60_000;
/** In TLS 1.3, the server can reject a client certificate after the client's handshake has completed. */
const SETTLED_MS = 300;

describeRing('a Cassandra node', () => {
  let ring: TestCluster;
  let node: TestNode;
  let management: ManagementClient;

  beforeAll(async () => {
    ring = await useTestCluster();
    const [first] = ring.nodes;
    if (first === undefined) throw new RangeError('the ring has no node');
    node = first;
    management = createManagementClient({ url: node.managementUrl, timeoutMs: 10_000 });
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(async () => {
    await management?.close();
    await ring?.close();
  });

  const configuration = (file: string, of = node) => readFile(join(ring.folderOf(of), 'conf', file), 'utf8');

  async function login(
    role: 'webhead' | 'dbwriter',
  ): Promise<{ username: string; password: string; authorityPem: string }> {
    const reference = ring.settings(node.dataCentre, role).CASSANDRA_ROLE_SECRET;
    return JSON.parse(await readFile(reference.slice('file:'.length), 'utf8'));
  }

  async function cqlClient(change: cassandra.ClientOptions = {}): Promise<cassandra.Client> {
    const { username, password, authorityPem } = await login('dbwriter');
    return new cassandra.Client({
      contactPoints: [`${node.address}:${node.cqlPort}`],
      localDataCenter: node.dataCentre,
      protocolOptions: { maxVersion: 4 },
      authProvider: new cassandra.auth.PlainTextAuthProvider(username, password),
      sslOptions: { ca: [authorityPem], rejectUnauthorized: true },
      ...change,
    });
  }

  async function refusal(client: cassandra.Client): Promise<string> {
    try {
      await client.connect();
      return 'let in';
    } catch (error) {
      const { innerErrors = {} } = error as { innerErrors?: Record<string, Error> };
      return Object.values(innerErrors)
        .map(({ message }) => message)
        .join();
    } finally {
      await client.shutdown();
    }
  }

  test(
    'takes an extra seed and drops it again, without a lasting change to its configuration',
    async () => {
      const folders = { data: join(ring.folderOf(node), 'data'), configuration: join(ring.folderOf(node), 'conf') };
      const target = { name: node.name, url: node.managementUrl, folders };
      const before = await configuration('cassandra.yaml');
      const added = await runNodeCommand('extra-seed', { address: '127.0.0.9' }, target);
      expect(await configuration('cassandra.yaml')).toBe(before);
      const { seeds } = await runNodeCommand('extra-seed', {}, target);
      expect(added.seeds).toEqual(['/127.0.0.9:7000', ...seeds]);
    },
    ANSWER_MS_MAX,
  );

  test(
    'accepts a client with the right CA and password',
    async () => {
      expect(await refusal(await cqlClient())).toBe('let in');
    },
    ANSWER_MS_MAX,
  );

  test(
    'refuses a client without TLS',
    async () => {
      const { sslOptions: _none, ...plain } = { sslOptions: undefined };
      const client = await cqlClient({ ...plain, sslOptions: undefined as never });
      expect(await refusal(client)).toMatch(/ECONNRESET|closed/);
    },
    ANSWER_MS_MAX,
  );

  test(
    'is rejected by a client that trusts a different CA',
    async () => {
      const ca = [await configuration('internode-authorities.pem')];
      const client = await cqlClient({ sslOptions: { ca, rejectUnauthorized: true } });
      expect(await refusal(client)).toMatch(/unable to verify the first certificate/);
    },
    ANSWER_MS_MAX,
  );

  test(
    'refuses a wrong password',
    async () => {
      const authProvider = new cassandra.auth.PlainTextAuthProvider('dbwriter', 'wrong');
      expect(await refusal(await cqlClient({ authProvider }))).toMatch(
        /Provided username dbwriter and\/or password are incorrect/,
      );
    },
    ANSWER_MS_MAX,
  );

  /** Connects to the internode port and returns the outcome. */
  async function internode(certified: string | undefined): Promise<'let in' | 'refused'> {
    const identity = certified === undefined ? {} : { cert: certified, key: certified };
    const socket = connect({
      host: node.address,
      port: node.storagePort,
      ca: await configuration('internode-authorities.pem'),
      ...identity,
    });
    return new Promise((resolve) => {
      socket.on('secureConnect', () => setTimeout(() => resolve('let in'), SETTLED_MS));
      socket.on('error', () => resolve('refused'));
      socket.on('close', () => resolve('refused'));
    }).then((outcome) => {
      socket.destroy();
      return outcome as 'let in' | 'refused';
    });
  }

  test(
    'rejects Jolokia requests with a wrong or missing origin',
    async () => {
      const ask = async (headers: Record<string, string>) => {
        const answer = await fetch(new URL('/jolokia/read/java.lang:type=Runtime/Uptime', node.managementUrl), {
          headers,
        });
        const { status, value } = (await answer.json()) as { status: number; value?: unknown };
        return { status, hasValue: value !== undefined };
      };
      expect(await ask({ origin: 'http://evil.example' })).toEqual({ status: 403, hasValue: false });
      expect(await ask({})).toEqual({ status: 403, hasValue: false });
      expect(await ask({ origin: MANAGEMENT_ORIGIN })).toEqual({ status: 200, hasValue: true });
    },
    ANSWER_MS_MAX,
  );

  test(
    'rejects internode connections without a certificate, or with a client-facing one',
    async () => {
      expect(await internode(undefined)).toBe('refused');
      expect(await internode(await configuration('clients.pem'))).toBe('refused');
    },
    ANSWER_MS_MAX,
  );

  test(
    'rejects a node certificate that does not match the source address',
    async () => {
      expect(await internode(await configuration('internode.pem'))).toBe('refused');
    },
    ANSWER_MS_MAX,
  );

  test(
    'rejects a write timestamp two hours ahead, and accepts one ten minutes ahead',
    async () => {
      const client = await cqlClient();
      const uid = `configuration-${process.pid}-${Date.now()}`;
      const write = (aheadMs: number) =>
        client.execute(
          'INSERT INTO picl.account_emails (uid, normalized_email) VALUES (?, ?) USING TIMESTAMP ? AND TTL 60',
          [uid, 'nobody@example.test', cassandra.types.Long.fromNumber((Date.now() + aheadMs) * 1000)],
          { prepare: true, consistency: cassandra.types.consistencies.localQuorum },
        );
      try {
        await expect(write(7_200_000)).rejects.toThrow('after the maximum allowable failure threshold');
        await write(600_000);
      } finally {
        await client.shutdown();
      }
    },
    ANSWER_MS_MAX,
  );

  test(
    'runs with the rendered settings, and can be corrected at runtime',
    async () => {
      const yaml = await configuration('cassandra.yaml');
      expect(await diffRuntimeSettings(management, yaml)).toEqual([]);
      await management.request(
        jmxWrite('org.apache.cassandra.db:type=StorageService', 'CompactionThroughputMbPerSec', 16),
        jmxWrite('org.apache.cassandra.db:type=StorageProxy', 'MaxHintWindow', 10_700_000),
      );
      const differences = await diffRuntimeSettings(management, yaml);
      expect(differences.map(({ difference }) => difference)).toEqual([
        { place: 'Cassandra', setting: 'compaction_throughput', before: '16', after: '64', applies: 'live' },
        { place: 'Cassandra', setting: 'max_hint_window', before: '10700000', after: '10800000', applies: 'live' },
      ]);
      await applyRuntimeSettings(management, differences);
      expect(await diffRuntimeSettings(management, yaml)).toEqual([]);
    },
    ANSWER_MS_MAX,
  );

  test(
    'keeps serving after reloading its certificates',
    async () => {
      await reloadCertificates(management);
      expect(await refusal(await cqlClient())).toBe('let in');
    },
    ANSWER_MS_MAX,
  );

  test('logs one line per event, without request data', async () => {
    const lines = (await readFile(join(ring.folderOf(node), 'log'), 'utf8')).split('\n');
    const events = lines.filter((line) => /^\d{4}-\d\d-\d\dT[\d:.]+Z (INFO|WARN|ERROR) \[/.test(line));
    expect(events.length).toBeGreaterThan(50);
    expect(lines.filter((line) => /^\s+at |^Caused by/.test(line))).toEqual([]);
    expect(lines.filter((line) => /SELECT|INSERT INTO|UPDATE .* SET|\w@\w/.test(line))).toEqual([]);
  });
});
