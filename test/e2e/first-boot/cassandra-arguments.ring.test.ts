/**
 * Starts the first node of a new cluster as its systemd unit does: `cassandra-node configuration render`, then Java
 * with the rendered arguments and no others. As on an instance, the heap takes half of the host's memory, up to 8 GiB.
 */

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { findJava } from '../../../app/box/cassandra/java.ts';
import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { DEFAULT_SUPERUSER } from '../../../app/cassandra/admin/sessions.ts';
import { writeJoinMode } from '../../../app/cassandra/node/configuration/joining.ts';
import type { Health } from '../../../app/cassandra/node/health/observer.ts';
import { ringFileTarget } from '../../../cli/cassandra/cluster/ring-file.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { listNamespaces } from '../../../tools/rigs/cassandra/network.ts';
import type { TestNode } from '../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, startTestCluster } from '../../../tools/rigs/cassandra/use-cluster.ts';
import { readUnit } from '../../../tools/rigs/unit-file.ts';
import { becomesReady, stopProcess } from '../../../tools/service-process.ts';
import { eventually } from '../../../tools/waiting.ts';
import { settingsOf } from '../../app/cassandra/node/settings.ts';
import { describeRing } from '../../support/cassandra/describe-ring.ts';
import { tempDir } from '../../support/temp-dir.ts';

const CASSANDRA_NODE = [process.execPath, 'app/cassandra/node/main.ts'];
/** Catches a hang only. */
const START_TIMEOUT_MS = 600_000;

describeRing("a Cassandra node with production's arguments", () => {
  const folder = tempDir();
  const logsFolder = join(folder, 'logs');
  let cluster: TestCluster;
  let node: TestNode;
  let env: NodeJS.ProcessEnv;
  let java: ChildProcessWithoutNullStreams;
  let javaOutput: Promise<string>;

  beforeAll(async () => {
    // The cluster starts no node. It supplies the network namespace and the certificates.
    cluster = await startTestCluster({ nodesPerRegion: 1, begins: 'bare' });
    const [first] = cluster.nodes;
    if (first === undefined) throw new RangeError('the cluster has no node');
    node = first;
    env = {
      ...settingsOf(cluster, node, folder),
      RING_NODE_LIBRARY_FOLDER: await fetchCassandra(),
      LOGS_DIRECTORY: logsFolder,
      PATH: process.env['PATH'],
    };
    for (const name of ['configuration', 'data', 'logs']) await mkdir(join(folder, name));
    await writeJoinMode(join(folder, 'data'), 'new');
    expect(await cassandraNode('configuration', 'render')).toMatchObject({ code: 0 });
    java = startOnNode([findJava().program, `@${join(folder, 'configuration/java-arguments')}`]);
    javaOutput = readOutput(java);
    const isServing = async () => (await readLog()).includes('Startup complete');
    if (await becomesReady(java, isServing, START_TIMEOUT_MS)) return;
    await stopProcess(java, 'SIGKILL');
    throw new Error(`Cassandra did not start:\n${await javaOutput}\n${await readLog()}`);
  }, CLUSTER_WAIT_TIMEOUT_MS);
  // This also kills the processes in the node's namespace.
  afterAll(() => cluster?.destroy());

  function startOnNode(command: readonly string[]): ChildProcessWithoutNullStreams {
    const namespace = listNamespaces(cluster.description.slot).find((name) => name.endsWith(node.name)) ?? '';
    return spawn('ip', ['netns', 'exec', namespace, ...command], { env });
  }

  async function cassandraNode(...args: readonly string[]) {
    const child = startOnNode([...CASSANDRA_NODE, ...args]);
    const [output, [code]] = await Promise.all([readOutput(child), once(child, 'close')]);
    return { code, output };
  }

  async function readLog(): Promise<string> {
    const names = await readdir(logsFolder);
    return (await Promise.all(names.map((name) => readFile(join(logsFolder, name), 'utf8')))).join('');
  }

  test('serves CQL over TLS to the default superuser', async () => {
    const target = ringFileTarget(cluster.file, { contact: undefined });
    const login = { ...(await target.login('operator')), username: DEFAULT_SUPERUSER, password: DEFAULT_SUPERUSER };
    // Cassandra creates the role ten seconds after it has joined.
    const session = await eventually(() => openCqlSession(target.contact, login), { intervalMs: 1000 });
    const rows = await session.read('SELECT data_center, rack FROM system.local').finally(() => session.close());
    expect(rows).toEqual([{ data_center: 'us-east-1', rack: 'use1-az1' }]);
  });

  test('passes every health check, which the sidecar reads through the Jolokia agent', async () => {
    startOnNode([...CASSANDRA_NODE, 'health']);
    await eventually(async () => {
      const response = await fetch(`http://${node.address}:${node.healthPort}/health`);
      const { checks } = (await response.json()) as Health;
      expect(checks.filter(({ well }) => !well)).toEqual([]);
    });
  });

  test('has no configuration drift', async () => {
    expect(await cassandraNode('configuration', 'show')).toEqual({ code: 0, output: 'no configuration drift\n' });
  });

  test('drains on SIGTERM, and exits with the code that its unit takes for success', async () => {
    const code = await stopProcess(java, 'SIGTERM');
    expect([String(code)]).toEqual(readUnit('picl-idp-cassandra.service').get('SuccessExitStatus'));
    expect(await readLog()).toContain('Announcing shutdown');
  });

  test('ran with a pre-touched G1 heap, and reported no error and no rejected option', async () => {
    const log = await readLog();
    expect(log).toMatch(/JVM Arguments: .*-XX:\+UseG1GC.*-XX:\+AlwaysPreTouch/);
    expect(log.split('\n').filter((line) => /^\S+ ERROR /.test(line))).toEqual([]);
    const complaints = (await javaOutput).split('\n').filter((line) => /warning|error|exception/i.test(line));
    // Java 17 warns about Cassandra's security manager at every start.
    expect(complaints.filter((line) => !/SecurityManager|terminally deprecated method/.test(line))).toEqual([]);
  });
});

async function readOutput({ stdout, stderr }: ChildProcessWithoutNullStreams): Promise<string> {
  return (await Promise.all([text(stdout), text(stderr)])).join('');
}
