/** Runs the health service against a real Cassandra node, in the node's network namespace. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdir, readFile, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import * as z from 'zod';
import { writeJoinMode } from '../../../../../app/cassandra/node/configuration/joining.ts';
import {
  createManagementClient,
  jmxExec,
  type ManagementClient,
} from '../../../../../app/cassandra/node/management/client.ts';
import type { TestNode } from '../../../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../../tools/rigs/cassandra/use-cluster.ts';
import { until } from '../../../../../tools/waiting.ts';
import { describeRing } from '../../../../support/cassandra/describe-ring.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { settingsOf } from '../settings.ts';

const PROGRAM = ['app/cassandra/node/main.ts'];
const STORAGE = 'org.apache.cassandra.db:type=StorageService';
const TEST_MS_MAX = 240_000;
/** The failure detector needs about 20 s to mark a node down. */
const NOTICED_MS_MAX = 180_000;
/** Only guards against a hang. */
const PROBE_MS_MAX = 60_000;
/** Longer than all tests in this file together. */
const SEEN_MS_AGO_MAX = 900_000;

describeRing('the health service', () => {
  let ring: TestCluster;
  let node: TestNode;
  let management: ManagementClient;
  let folder = '';
  let settings: Record<string, string> = {};
  let health: ChildProcess | undefined;
  const logged: { readonly msg: string }[] = [];

  beforeAll(async () => {
    ring = await useTestCluster();
    const [first] = ring.nodes;
    if (first === undefined) throw new RangeError('the ring has no node');
    node = first;
    management = createManagementClient({ url: node.managementUrl, timeoutMs: 10_000 });
    folder = tempDir();
    await mkdir(join(folder, 'configuration'));
    settings = settingsOf(ring, node, folder);
    await mkdir(join(folder, 'data'));
    await writeJoinMode(join(folder, 'data'), 'new');
    expect(await run('configuration', 'render')).toMatchObject({ code: 0 });
    // The real node keeps its data in another directory.
    await mkdir(join(folder, 'data/data/system'), { recursive: true });
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(async () => {
    health?.kill('SIGKILL');
    await management?.close();
    await ring?.close();
  });

  /** Builds the command line that runs a program in the node's network namespace. */
  async function onNode(...parameters: readonly string[]): Promise<readonly [string, string[]]> {
    const { nodes } = await ring.status();
    const pid = nodes.find(({ name }) => name === node.name)?.pid;
    if (typeof pid !== 'number') throw new TypeError(`${node.name} does not run`);
    // Makes the result independent of whether this host has chrony.
    const onNetwork = [`--net=/proc/${pid}/ns/net`, 'env', 'PATH=/nonexistent', process.execPath];
    return ['nsenter', [...onNetwork, ...PROGRAM, ...parameters]];
  }

  async function run(...parameters: readonly string[]) {
    const [command, all] = await onNode(...parameters);
    return new Promise<{ code: number | string; stdout: string; stderr: string }>((resolve) => {
      execFile(command, all, { env: { PATH: process.env['PATH'], ...settings } }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, stdout, stderr }),
      );
    });
  }

  async function startHealth(): Promise<void> {
    const [command, all] = await onNode('health');
    const child = spawn(command, all, {
      env: { PATH: process.env['PATH'], ...settings },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    health = child;
    let rest = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      logged.push(...lines.map((line) => JSON.parse(line)));
    });
    await until('the program listening', () => logged.some(({ msg }) => msg === 'listening'));
  }

  async function ask(path: string) {
    const signal = AbortSignal.timeout(PROBE_MS_MAX);
    const response = await fetch(`http://${node.address}:${node.healthPort}${path}`, { signal });
    return { status: response.status, body: await response.json() };
  }

  /** Returns the status and the failing checks of `/health`. */
  async function unwell(): Promise<{ status: number; unwell: string[] }> {
    const { status, body } = await ask('/health');
    const { checks } = body as { checks: { check: string; well: boolean; why?: string }[] };
    return { status, unwell: checks.filter(({ well }) => !well).map(({ check, why }) => `${check}: ${why}`) };
  }

  test(
    'reports configuration drift until it is reverted',
    async () => {
      const file = join(folder, 'configuration/cassandra.yaml');
      const { length } = await readFile(file);
      await appendFile(file, 'trickle_fsync: true\n');
      await startHealth();
      expect(await unwell()).toEqual({
        status: 503,
        unwell: ['the configuration is as rendered: changed: cassandra.yaml'],
      });
      await truncate(file, length);
      await until('a healthy node', async () => (await unwell()).status === 200);
    },
    TEST_MS_MAX,
  );

  test('lists all passing checks of a healthy node', async () =>
    expect(await ask('/health')).toEqual({
      status: 200,
      body: {
        node: node.name,
        well: true,
        member: true,
        checks: [
          { check: 'the volume is mounted and takes writes', well: true },
          { check: 'the volume has room', well: true },
          { check: 'the configuration is as rendered', well: true },
          { check: 'Cassandra answers', well: true },
          { check: 'its operation mode is NORMAL', well: true },
          { check: 'it has joined the ring', well: true },
          { check: 'it gossips', well: true },
          { check: 'it takes clients', well: true },
        ],
      },
    }));

  test('serves cluster, volume and host metrics', async () => {
    const { status, body } = await ask('/figures');
    expect(status).toBe(200);
    expect(body).toEqual({
      node: node.name,
      dataCentre: node.dataCentre,
      cassandra: {
        operationMode: 'NORMAL',
        nodes: nodesBy(({ dataCentre }) => dataCentre),
        schemaVersions: 1,
        pendingCompactions: expect.any(Number),
        droppedMutations: expect.any(Number),
        hints: { inProgress: expect.any(Number), total: expect.any(Number), notKept: expect.any(Object) },
        messageMs: expect.objectContaining({
          [node.dataCentre]: { p50: expect.any(Number), p99: expect.any(Number) },
        }),
        loadBytes: expect.any(Number),
        heap: { usedBytes: expect.any(Number), maxBytes: expect.any(Number) },
      },
      volume: {
        mounted: false,
        usedBytes: expect.any(Number),
        freeBytes: expect.any(Number),
        usedPercent: expect.any(Number),
      },
      storedHintBytes: 0,
      certificateDays: expect.any(Number),
      certificateEnds: { internode: expect.any(String), clients: expect.any(String) },
      repairs: expect.objectContaining({ rows: null, days: 0 }),
      clockOffsetMs: null,
      machineLoad: expect.any(Number),
      unknown: { clockOffsetMs: 'there is no chronyc' },
    });
  });

  function nodesBy(dataCentreOf: (one: TestNode) => string) {
    const grouped = Object.groupBy(ring.nodes, dataCentreOf);
    return Object.fromEntries(
      Object.entries(grouped).map(([dataCentre, nodes = []]) => [
        dataCentre,
        Object.fromEntries(nodes.map(({ address }) => [address, 'UN'])),
      ]),
    );
  }

  test('records the last-seen time on the volume', async () => {
    await until('a metrics line', () => logged.some(({ msg }) => msg === 'figures'));
    const seenAt = Date.parse((await readFile(join(folder, 'data/last-seen'), 'utf8')).trim());
    expect(Math.abs(Date.now() - seenAt)).toBeLessThan(SEEN_MS_AGO_MAX);
  });

  test('returns 404 for other paths', async () =>
    expect(await ask('/nodes')).toEqual({ status: 404, body: { error: 'there are /health and /figures' } }));

  test(
    "prints the node's status as JSON",
    async () => {
      const { code, stdout } = await run('status');
      expect(code).toBe(0);
      const addresses = ring.nodes.map(({ address }) => address).sort();
      const status = JSON.parse(stdout);
      expect({ ...status, live: [...status.live].sort(), members: [...status.members].sort() }).toEqual({
        name: node.name,
        hostId: expect.stringMatching(/^[0-9a-f-]{36}$/),
        operationMode: 'NORMAL',
        live: addresses,
        unreachable: [],
        awayMs: {},
        joining: [],
        members: addresses,
        hostIds: Object.fromEntries(
          addresses.map((one) => [one, one === node.address ? status.hostId : expect.any(String)]),
        ),
        keyspaces: expect.arrayContaining(['picl', 'picl_claims', 'system_auth']),
        schemaVersions: expect.any(Object),
        nativeTransport: true,
        releaseVersion: '5.0.9',
      });
      expect(Object.values<string[]>(status.schemaVersions).map((those) => [...those].sort())).toEqual([addresses]);
    },
    TEST_MS_MAX,
  );

  test(
    'reports a node without native transport as unhealthy',
    async () => {
      await management.request(jmxExec(STORAGE, { operation: 'stopNativeTransport()', parameters: [] }, z.unknown()));
      try {
        await until('an unhealthy node', async () => (await unwell()).status === 503);
        expect((await unwell()).unwell).toEqual(['it takes clients: native transport is off']);
      } finally {
        await management.request(
          jmxExec(STORAGE, { operation: 'startNativeTransport()', parameters: [] }, z.unknown()),
        );
      }
      await until('a healthy node', async () => (await unwell()).status === 200);
    },
    TEST_MS_MAX,
  );

  test(
    "reports a paused node as unhealthy within the load balancer's timeout",
    async () => {
      await ring.freeze(node);
      try {
        await until('an unhealthy node', async () => (await unwell()).status === 503);
        expect((await unwell()).unwell).toHaveLength(5);
        expect((await ask('/figures')).body).toMatchObject({
          cassandra: null,
          volume: { mounted: false },
          unknown: { cassandra: expect.stringContaining("Cassandra's JMX endpoint is not responding") },
        });
        const { code, stdout, stderr } = await run('status');
        expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
        expect(stderr).toMatch(/^cassandra-node: Cassandra's JMX endpoint is not responding: /);
      } finally {
        await ring.thaw(node);
      }
      await until('a healthy node', async () => (await unwell()).status === 200);
    },
    TEST_MS_MAX,
  );

  /** Returns a peer's state from the node's metrics. */
  async function stateOf({ dataCentre, address }: TestNode): Promise<string | undefined> {
    const { body } = await ask('/figures');
    const { cassandra } = body as { cassandra: { nodes: Record<string, Record<string, string>> } | null };
    return cassandra?.nodes[dataCentre]?.[address];
  }

  test(
    'reports a peer that is down without blocking on it',
    async () => {
      const other = ring.nodes.at(-1);
      if (other === undefined) throw new RangeError('the ring has one node only');
      await ring.freeze(other);
      try {
        const endsAt = Date.now() + NOTICED_MS_MAX;
        while ((await stateOf(other)) !== 'DN') {
          if (Date.now() > endsAt) throw new Error(`${other.name} is paused but was not marked down`);
          await sleep(1000);
        }
        expect((await unwell()).status).toBe(200);
      } finally {
        await ring.thaw(other);
      }
    },
    TEST_MS_MAX,
  );

  test(
    'exits cleanly when it is stopped',
    async () => {
      const child = health;
      if (child === undefined) throw new TypeError('the program does not run');
      // The namespace wrapper execs the service, so the signal reaches it directly.
      child.kill('SIGTERM');
      expect(await once(child, 'close')).toEqual([0, null]);
      await expect(ask('/health')).rejects.toThrow('fetch failed');
    },
    TEST_MS_MAX,
  );
});
