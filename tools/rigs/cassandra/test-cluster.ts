/** The handle to a local Cassandra cluster for tests and benchmarks, with connection settings and fault injection. */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CassandraConnection } from '../../../app/box/cassandra/cluster.ts';
import type { CassandraRole } from '../../../app/cassandra/admin/logins.ts';
import type { JoinMode } from '../../../app/cassandra/node/configuration/joining.ts';
import type { StoreSettings } from '../../../app/storage/settings.ts';
import { secretFile } from '../../../cli/keys/file-store.ts';
import type { TestClusterDescription, TestNode, TestRegion } from './plan.ts';
import { runFiles, type SupervisorStatus } from './run-files.ts';
import { supervisorClient } from './supervisor-client.ts';
import { waitForGossip, waitUntilServing } from './wait-for-nodes.ts';

export interface TestCluster {
  /** The path of the cluster description, which `picl-idp` commands take as `--ring`. */
  readonly file: string;
  readonly description: TestClusterDescription;
  /** The nodes of the serving regions, in region order. */
  readonly nodes: readonly TestNode[];
  /** The tie-breaking node in a third region. It runs only after `addWitness`. */
  readonly witness: TestNode;
  /** Returns the store settings for a role in a region. */
  settings(region: string, role: CassandraRole): Extract<StoreSettings, { STORE: 'cassandra' }>;
  /** Returns a region's connection settings in the form that the single-host deployment takes. */
  access(region: string): CassandraConnection;
  status(): Promise<SupervisorStatus>;
  /** Partitions two regions from each other. Both still reach the third, and this process reaches all nodes. */
  cut(regionA: string, regionB: string): Promise<void>;
  heal(regionA: string, regionB: string): Promise<void>;
  /** Sends SIGKILL to a node. */
  kill(node: TestNode): Promise<void>;
  /** Starts an empty node with the given join mode, without waiting for it. */
  admit(node: TestNode, mode: JoinMode): Promise<void>;
  /** Kills a node and deletes its files, to simulate a lost volume. */
  erase(node: TestNode): Promise<void>;
  /** Takes a backup of a running node. */
  backup(node: TestNode): Promise<void>;
  /** Pauses a node with SIGSTOP. Its connections stay open but it does not respond. */
  freeze(node: TestNode): Promise<void>;
  thaw(node: TestNode): Promise<void>;
  /** Reloads a running node's secret and certificates. */
  correct(node: TestNode): Promise<void>;
  /** Stops a node gracefully. */
  stop(node: TestNode): Promise<void>;
  /** Starts a node, and does not wait for it. */
  startInBackground(node: TestNode): Promise<void>;
  /** Starts a node, and waits until it serves. */
  start(node: TestNode): Promise<void>;
  /** Waits until the nodes all see each other as up. @param nodes defaults to the nodes of the serving regions. */
  waitUntilAllUp(nodes?: readonly TestNode[]): Promise<void>;
  /** Starts the witness, which replicates the globally unique rows and the roles until the cluster is released. */
  addWitness(): Promise<void>;
  /** Returns the directory with a node's data, configuration and log. */
  folderOf(node: TestNode): string;
  /** Releases the cluster. The supervisor undoes any injected faults before the next user gets it. */
  close(): Promise<void>;
  /** Destroys the cluster and waits for the cleanup. Use it only on a cluster that this process started for itself. */
  destroy(): Promise<void>;
}

const POLL_INTERVAL_MS = 50;
const GOSSIP_TIMEOUT_MS = 180_000;
/**
 * The time allowed for a node to start. It is long, because a node that restarts after an hour of load must replay a
 * large commit log while the load continues.
 */
const START_TIMEOUT_MS = 600_000;

/** Waits for exclusive use of a running cluster. */
export async function acquireTestCluster(runFolder: string): Promise<TestCluster> {
  const files = runFiles(runFolder);
  const description: TestClusterDescription = JSON.parse(await readFile(files.ring, 'utf8'));
  const supervisor = supervisorClient(files.socket);
  const release = await supervisor.lock();
  const { regions, secretsFolder } = description;
  const nodes = regions.flatMap((region) => region.nodes);
  const [witness] = description.witness.nodes;
  if (witness === undefined) throw new RangeError(`${files.ring} names no witness`);
  const runAction = ({ name }: TestNode, action: string) => supervisor.post(`/nodes/${name}/${action}`);
  const settings: TestCluster['settings'] = (region, role) =>
    storeSettings(findRegion(regions, region), secretFile(secretsFolder, `ring-role/${role}`));
  return {
    file: files.ring,
    description,
    nodes,
    witness,
    settings,
    access: (region) => {
      const {
        CASSANDRA_CONTACT_POINTS: addresses,
        CASSANDRA_PORT: port,
        ...webheadSettings
      } = settings(region, 'webhead');
      return {
        contactPoints: addresses.join(','),
        port,
        dataCentre: region,
        roleSecrets: {
          WEBHEAD: webheadSettings.CASSANDRA_ROLE_SECRET,
          DBWRITER: settings(region, 'dbwriter').CASSANDRA_ROLE_SECRET,
          TOKENSERVER: settings(region, 'tokenserver').CASSANDRA_ROLE_SECRET,
        },
      };
    },
    status: async () => {
      const status = await supervisor.status();
      if (status === undefined) throw new Error('the test cluster is no longer running');
      return status;
    },
    cut: (regionA, regionB) => supervisor.post(`/links/${regionA}/${regionB}/cut`),
    heal: (regionA, regionB) => supervisor.post(`/links/${regionA}/${regionB}/heal`),
    kill: (node) => runAction(node, 'kill'),
    admit: (node, mode) => runAction(node, `admit/${mode}`),
    erase: (node) => runAction(node, 'erase'),
    backup: (node) => runAction(node, 'backup'),
    freeze: (node) => runAction(node, 'freeze'),
    thaw: (node) => runAction(node, 'thaw'),
    correct: (node) => runAction(node, 'correct'),
    stop: (node) => runAction(node, 'stop'),
    startInBackground: (node) => runAction(node, 'start'),
    start: async (node) => {
      await runAction(node, 'start');
      const { state } = (await supervisor.status())?.nodes.find(({ name }) => name === node.name) ?? {};
      if (state === 'stopped') throw new Error(`${node.name} did not start: it has no data and must be admitted first`);
      await waitUntilServing(node, { timeoutMs: START_TIMEOUT_MS });
    },
    waitUntilAllUp: (expectedNodes = nodes) => waitForGossip(expectedNodes, { timeoutMs: GOSSIP_TIMEOUT_MS }),
    addWitness: () => supervisor.post('/witness'),
    folderOf: ({ name }) => join(dirname(files.ring), name),
    close: async () => release(),
    destroy: async () => {
      process.kill(Number(await readFile(files.pid, 'utf8')), 'SIGTERM');
      while (existsSync(runFolder)) await sleep(POLL_INTERVAL_MS);
    },
  };
}

function findRegion(regions: readonly TestRegion[], name: string): TestRegion {
  const region = regions.find((candidate) => candidate.name === name);
  if (region !== undefined) return region;
  throw new RangeError(`region must be one of ${regions.map((candidate) => candidate.name).join(', ')}, got ${name}`);
}

function storeSettings({ name, nodes }: TestRegion, roleSecret: string) {
  return {
    STORE: 'cassandra',
    CASSANDRA_CONTACT_POINTS: nodes.map(({ address }) => address),
    CASSANDRA_PORT: nodes[0]?.cqlPort ?? 0,
    CASSANDRA_DATA_CENTRE: name,
    CASSANDRA_ROLE_SECRET: `file:${roleSecret}`,
    CASSANDRA_REQUESTS_MAX: 1024,
    CASSANDRA_REQUEST_MS_MAX: 2000,
    CASSANDRA_CONFIRMATIONS_MAX: 256,
    CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX: 64,
  } as const;
}
