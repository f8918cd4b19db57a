/**
 * Starts the local Cassandra test cluster, injects faults and undoes them. This code runs in the supervisor, the
 * process that owns the cluster's nodes and network.
 */

import { join } from 'node:path';
import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import {
  type InitializeOptions,
  initializeCluster,
  type StepProgress,
} from '../../../app/cassandra/admin/initialize-cluster.ts';
import type { Admission } from '../../../app/cassandra/node/configuration/admit.ts';
import { JOIN_MODES } from '../../../app/cassandra/node/configuration/joining.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { ringFileTarget } from '../../../cli/cassandra/cluster/ring-file.ts';
import { readAllLogins } from '../../../cli/cassandra/cluster/target.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { processLabel } from '../../../cli/project/this-process.ts';
import { type ClusterNetwork, createNetwork } from './network.ts';
import { createNodeProcesses, type NodeProcesses, type NodeStatus } from './node-processes.ts';
import { ACCOUNTS_HOST, allRegions, planRegions, type TestClusterDescription, type TestNode } from './plan.ts';
import { runFiles } from './run-files.ts';
import { createClusterSecrets } from './secrets.ts';
import { waitForGossip, waitUntilServing } from './wait-for-nodes.ts';
import { addReplicas, removeReplicas } from './witness.ts';

const NODE_ACTIONS = ['start', 'correct', 'stop', 'kill', 'freeze', 'thaw', 'erase', 'backup'] as const;

/** Startup takes minutes on a host that is running other tests. */
const START_TIMEOUT_MS = 600_000;

export interface SupervisedCluster {
  readonly description: TestClusterDescription;
  /** Starts the serving nodes, and creates the roles and keyspaces. */
  bringUp(): Promise<void>;
  /**
   * Runs one of `NODE_ACTIONS` on a node.
   * @throws RangeError for an unknown node or action.
   */
  runAction(nodeName: string, action: string): Promise<void>;
  /**
   * Allows a node without data to join the cluster. If `mode` is the empty string, only reports whether the node is
   * waiting to join.
   * @throws RangeError for an unknown node or mode.
   */
  admit(nodeName: string, mode: string): Promise<Admission>;
  /** Kills a node and restores its files from a backup. */
  restore(nodeName: string, backup: string): Promise<void>;
  /**
   * Partitions two regions from each other.
   * @throws RangeError if a region is unknown, or the two are already partitioned.
   */
  cut(regionA: string, regionB: string): void;
  heal(regionA: string, regionB: string): void;
  /** Starts the witness (a tie-breaking node in a third region) and adds its replicas. Idempotent. */
  addWitness(): Promise<void>;
  /** Resets the cluster: heals partitions, restarts stopped nodes, replaces erased ones, and removes the witness. */
  recover(): Promise<void>;
  nodes(): readonly NodeStatus[];
  cuts(): readonly (readonly [string, string])[];
}

interface SupervisedClusterOptions {
  readonly slot: number;
  readonly runFolder: string;
  readonly nodesPerRegion: number;
  readonly productionDelays: boolean;
  readonly reportProgress: (line: string) => void;
}

/** Creates the network and secrets, without starting any node. */
export async function superviseCluster({
  slot,
  runFolder,
  nodesPerRegion,
  productionDelays,
  reportProgress,
}: SupervisedClusterOptions): Promise<SupervisedCluster> {
  const files = runFiles(runFolder);
  const description = planCluster({ slot, runFolder, nodesPerRegion, productionDelays });
  const jarsFolder = await fetchCassandra();
  await createClusterSecrets(description);
  const network = createNetwork(slot, allRegions(description));
  const processes = createNodeProcesses({ network, runFolder, description, jarsFolder });
  const allNodes = allRegions(description).flatMap(({ nodes }) => nodes);
  const servingNodes = description.regions.flatMap(({ nodes }) => nodes);
  const links = createLinks(description, network);
  const witness = createWitness(description, { processes, reportProgress });
  const elapsed = stopwatch();
  const findNode = (nodeName: string) => {
    const node = allNodes.find(({ name }) => name === nodeName);
    if (node === undefined) throw new RangeError(`node must be in the cluster, got ${nodeName}`);
    return node;
  };
  return {
    description,
    bringUp: async () => {
      for (const node of servingNodes) await processes.admit(node, 'new');
      await startAndWait(servingNodes, { processes, reportProgress });
      const onProgress = ({ title, state }: StepProgress) => {
        if (state === 'done') reportProgress(`${title}: after ${elapsed()}`);
      };
      await initializeSchema(files.ring, onProgress);
    },
    runAction: async (nodeName, action) => {
      const node = findNode(nodeName);
      const validAction = NODE_ACTIONS.find((candidate) => candidate === action);
      if (validAction === undefined)
        throw new RangeError(`action must be one of ${NODE_ACTIONS.join(', ')}, got ${action}`);
      await processes[validAction](node);
    },
    admit: (nodeName, mode) => {
      const joinMode = JOIN_MODES.find((candidate) => candidate === mode);
      if (joinMode === undefined && mode !== '')
        throw new RangeError(`join mode must be one of ${JOIN_MODES.join(', ')}, got ${mode}`);
      return processes.admit(findNode(nodeName), joinMode);
    },
    restore: (nodeName, backup) => processes.restore(findNode(nodeName), backup),
    ...links,
    addWitness: witness.add,
    recover: async () => {
      const hasData = await Promise.all(servingNodes.map(processes.hasRows));
      // If no node has data, the cluster was never started and needs no reset.
      if (!hasData.includes(true)) return;
      for (const [regionA, regionB] of links.cuts()) links.heal(regionA, regionB);
      for (const node of allNodes) if (processes.status(node).state === 'frozen') processes.thaw(node);
      await replaceErased(servingNodes, { processes, reportProgress });
      await startAndWait(servingNodes, { processes, reportProgress });
      await witness.remove();
    },
    nodes: () => allNodes.map(processes.status),
  };
}

function planCluster({
  slot,
  runFolder,
  nodesPerRegion,
  productionDelays,
}: Omit<SupervisedClusterOptions, 'reportProgress'>): TestClusterDescription {
  const files = runFiles(runFolder);
  const { regions, ...witnessAndSpares } = planRegions(slot, nodesPerRegion);
  return {
    clusterName: `picl-idp-test-${slot}`,
    slot,
    supervisor: files.socket,
    secretsFolder: files.secrets,
    nodesFolder: runFolder,
    backupsFolder: join(runFolder, 'backups'),
    accountsHost: ACCOUNTS_HOST,
    productionDelays,
    regions: regions.map((region) => ({ ...region, journal: `file:${join(runFolder, `journal-${region.name}`)}` })),
    ...witnessAndSpares,
  };
}

function createWitness(description: TestClusterDescription, deps: StartOptions) {
  const { nodes } = description.witness;
  const startAllNodes = () => startAndWait([...description.regions.flatMap((region) => region.nodes), ...nodes], deps);
  let isMember = false;
  return {
    add: async () => {
      for (const node of nodes) await deps.processes.admit(node, 'rebuild');
      await startAllNodes();
      isMember = true;
      await addReplicas(description);
    },
    remove: async () => {
      if (!isMember) return;
      await startAllNodes();
      await removeReplicas(description);
      for (const node of nodes) await deps.processes.erase(node);
      isMember = false;
    },
  };
}

interface StartOptions {
  readonly processes: NodeProcesses;
  readonly reportProgress: (line: string) => void;
}

/** Replaces the nodes that a test left erased, streaming their data from the other nodes. */
async function replaceErased(nodes: readonly TestNode[], deps: StartOptions): Promise<void> {
  const hasData = await Promise.all(nodes.map((node) => deps.processes.hasRows(node)));
  const erased = nodes.filter((_, index) => !hasData[index]);
  if (erased.length === 0) return;
  const intactNodes = nodes.filter((node) => !erased.includes(node));
  await startAndWait(intactNodes, deps);
  for (const node of erased) {
    await deps.processes.admit(node, 'replace');
    await startAndWait([node], deps);
  }
}

/** Starts the stopped nodes and waits until all see each other. Fails if a node exits during startup. */
async function startAndWait(nodes: readonly TestNode[], { processes, reportProgress }: StartOptions): Promise<void> {
  const elapsed = stopwatch();
  const waitOptions = (node: TestNode) => ({
    timeoutMs: START_TIMEOUT_MS,
    throwIfAborted: () => {
      if (processes.status(node).state === 'stopped') throw new Error(`${node.name} exited`);
    },
  });
  await Promise.all(
    nodes.map(async (node) => {
      const wasStopped = processes.status(node).state === 'stopped';
      await processes.start(node);
      await waitUntilServing(node, waitOptions(node));
      if (wasStopped) reportProgress(`${node.name} in ${node.dataCentre} is serving after ${elapsed()}`);
    }),
  );
  await waitForGossip(nodes, { timeoutMs: START_TIMEOUT_MS });
  reportProgress(`all ${nodes.length} nodes see each other after ${elapsed()}`);
}

function createLinks(
  description: TestClusterDescription,
  network: ClusterNetwork,
): Pick<SupervisedCluster, 'cut' | 'heal' | 'cuts'> {
  const cuts = new Map<string, readonly [string, string]>();
  const findRegion = (name: string) => {
    const region = allRegions(description).find((candidate) => candidate.name === name);
    if (region === undefined) throw new RangeError(`region must be in the cluster, got ${name}`);
    return region;
  };
  const pairKey = (regionA: string, regionB: string) => [regionA, regionB].sort().join(' ');
  return {
    cut: (regionA, regionB) => {
      if (regionA === regionB || cuts.has(pairKey(regionA, regionB)))
        throw new RangeError(`${regionA} and ${regionB} are already partitioned, or are the same region`);
      network.cut(findRegion(regionA), findRegion(regionB));
      cuts.set(pairKey(regionA, regionB), [regionA, regionB]);
    },
    heal: (regionA, regionB) => {
      if (!cuts.has(pairKey(regionA, regionB))) return;
      network.heal(findRegion(regionA), findRegion(regionB));
      cuts.delete(pairKey(regionA, regionB));
    },
    cuts: () => [...cuts.values()],
  };
}

function stopwatch(): () => string {
  const startedAt = Date.now();
  return () => `${((Date.now() - startedAt) / 1000).toFixed(1)} s`;
}

/**
 * Initializes roles, keyspaces and tables, as `picl-idp cluster init --ring` does.
 * @param file the cluster description. Its supervisor must be running.
 */
async function initializeSchema(file: string, onProgress: InitializeOptions['onProgress']): Promise<void> {
  const target = ringFileTarget(file, { contact: undefined });
  const { plan, contact } = target;
  const hosts = target.openHosts();
  const deps: InitializeOptions = {
    plan,
    contact,
    hosts,
    onProgress,
    logins: await readAllLogins(target),
    atOnce: plan.nodes.length,
    ownerName: processLabel(),
    open: openCqlSession,
    clock: systemClock,
  };
  try {
    await initializeCluster(deps);
  } finally {
    await hosts.close();
  }
}
