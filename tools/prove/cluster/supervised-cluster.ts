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
import { ringFileTarget } from '../../../cli/cassandra/cluster/ring-file.ts';
import { loginsOf } from '../../../cli/cassandra/cluster/target.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { runner, systemClock } from '../../../cli/this-process.ts';
import { type ClusterNetwork, makeNetwork } from './network.ts';
import { createNodeProcesses, type NodeProcesses, type NodeStatus } from './node-processes.ts';
import { ACCOUNTS_HOST, everyRegion, planRegions, type TestClusterDescription, type TestNode } from './plan.ts';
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
  act(nodeName: string, action: string): Promise<void>;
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
  cut(one: string, other: string): void;
  heal(one: string, other: string): void;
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
  readonly reportProgress: (line: string) => void;
}

/** Creates the network and secrets, without starting any node. */
export async function superviseCluster({
  slot,
  runFolder,
  nodesPerRegion,
  reportProgress,
}: SupervisedClusterOptions): Promise<SupervisedCluster> {
  const files = runFiles(runFolder);
  const description = planCluster({ slot, runFolder, nodesPerRegion });
  const jarsFolder = await fetchCassandra();
  await createClusterSecrets(description);
  const network = makeNetwork(slot, everyRegion(description));
  const processes = createNodeProcesses({ network, runFolder, description, jarsFolder });
  const all = everyRegion(description).flatMap(({ nodes }) => nodes);
  const serving = description.regions.flatMap(({ nodes }) => nodes);
  const links = createLinks(description, network);
  const witness = createWitness(description, { processes, reportProgress });
  const seconds = stopwatch();
  const nodeOf = (wanted: string) => {
    const node = all.find(({ name }) => name === wanted);
    if (node === undefined) throw new RangeError(`node must be in the cluster, got ${wanted}`);
    return node;
  };
  return {
    description,
    bringUp: async () => {
      for (const node of serving) await processes.admit(node, 'new');
      await startAndWait(serving, { processes, reportProgress });
      const onProgress = ({ step, state }: StepProgress) => {
        if (state === 'done') reportProgress(`${step}: after ${seconds()}`);
      };
      await bringUp(files.ring, onProgress);
    },
    act: async (nodeName, action) => {
      const node = nodeOf(nodeName);
      const known = NODE_ACTIONS.find((one) => one === action);
      if (known === undefined) throw new RangeError(`action must be one of ${NODE_ACTIONS.join(', ')}, got ${action}`);
      await processes[known](node);
    },
    admit: (nodeName, mode) => {
      const known = JOIN_MODES.find((one) => one === mode);
      if (known === undefined && mode !== '')
        throw new RangeError(`join mode must be one of ${JOIN_MODES.join(', ')}, got ${mode}`);
      return processes.admit(nodeOf(nodeName), known);
    },
    restore: (nodeName, backup) => processes.restore(nodeOf(nodeName), backup),
    ...links,
    addWitness: witness.add,
    recover: async () => {
      const have = await Promise.all(serving.map(processes.hasRows));
      // If no node has data, the cluster was never started and needs no reset.
      if (!have.includes(true)) return;
      for (const [one, other] of links.cuts()) links.heal(one, other);
      for (const node of all) if (processes.status(node).state === 'frozen') processes.thaw(node);
      await replaceErased(serving, { processes, reportProgress });
      await startAndWait(serving, { processes, reportProgress });
      await witness.remove();
    },
    nodes: () => all.map(processes.status),
  };
}

function planCluster({
  slot,
  runFolder,
  nodesPerRegion,
}: Omit<SupervisedClusterOptions, 'reportProgress'>): TestClusterDescription {
  const files = runFiles(runFolder);
  const { regions, ...others } = planRegions(slot, nodesPerRegion);
  return {
    clusterName: `picl-idp-test-${slot}`,
    slot,
    supervisor: files.socket,
    secretsFolder: files.secrets,
    nodesFolder: runFolder,
    backupsFolder: join(runFolder, 'backups'),
    accountsHost: ACCOUNTS_HOST,
    regions: regions.map((region) => ({ ...region, journal: `file:${join(runFolder, `journal-${region.name}`)}` })),
    ...others,
  };
}

function createWitness(description: TestClusterDescription, deps: StartOptions) {
  const { nodes } = description.witness;
  const together = () => startAndWait([...description.regions.flatMap((one) => one.nodes), ...nodes], deps);
  let isMember = false;
  return {
    add: async () => {
      for (const node of nodes) await deps.processes.admit(node, 'rebuild');
      await together();
      isMember = true;
      await addReplicas(description);
    },
    remove: async () => {
      if (!isMember) return;
      await together();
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
  const have = await Promise.all(nodes.map((node) => deps.processes.hasRows(node)));
  const erased = nodes.filter((_, index) => !have[index]);
  if (erased.length === 0) return;
  const others = nodes.filter((node) => !erased.includes(node));
  await startAndWait(others, deps);
  for (const node of erased) {
    await deps.processes.admit(node, 'replace');
    await startAndWait([node], deps);
  }
}

/** Starts the stopped nodes and waits until all see each other. Fails if a node exits during startup. */
async function startAndWait(nodes: readonly TestNode[], { processes, reportProgress }: StartOptions): Promise<void> {
  const seconds = stopwatch();
  const limits = (node: TestNode) => ({
    timeoutMs: START_TIMEOUT_MS,
    throwIfAborted: () => {
      if (processes.status(node).state === 'stopped') throw new Error(`${node.name} exited`);
    },
  });
  await Promise.all(
    nodes.map(async (node) => {
      const wasStopped = processes.status(node).state === 'stopped';
      await processes.start(node);
      await waitUntilServing(node, limits(node));
      if (wasStopped) reportProgress(`${node.name} in ${node.dataCentre} is serving after ${seconds()}`);
    }),
  );
  await waitForGossip(nodes, { timeoutMs: START_TIMEOUT_MS });
  reportProgress(`all ${nodes.length} nodes see each other after ${seconds()}`);
}

function createLinks(
  description: TestClusterDescription,
  network: ClusterNetwork,
): Pick<SupervisedCluster, 'cut' | 'heal' | 'cuts'> {
  const cuts = new Map<string, readonly [string, string]>();
  const regionOf = (name: string) => {
    const region = everyRegion(description).find((one) => one.name === name);
    if (region === undefined) throw new RangeError(`region must be in the cluster, got ${name}`);
    return region;
  };
  const keyOf = (one: string, other: string) => [one, other].sort().join(' ');
  return {
    cut: (one, other) => {
      if (one === other || cuts.has(keyOf(one, other)))
        throw new RangeError(`${one} and ${other} are already partitioned, or are the same region`);
      network.cut(regionOf(one), regionOf(other));
      cuts.set(keyOf(one, other), [one, other]);
    },
    heal: (one, other) => {
      if (!cuts.has(keyOf(one, other))) return;
      network.heal(regionOf(one), regionOf(other));
      cuts.delete(keyOf(one, other));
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
async function bringUp(file: string, onProgress: InitializeOptions['onProgress']): Promise<void> {
  const target = ringFileTarget(file, { contact: undefined });
  const { plan, contact } = target;
  const hosts = target.openHosts();
  const deps: InitializeOptions = {
    ...{ plan, contact, hosts, onProgress },
    logins: await loginsOf(target),
    atOnce: plan.nodes.length,
    runner: runner(),
    open: openCqlSession,
    clock: systemClock,
  };
  try {
    await initializeCluster(deps);
  } finally {
    await hosts.close();
  }
}
