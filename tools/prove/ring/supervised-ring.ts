/** The supervisor's side of a test cluster: startup, fault injection and recovery. */

import { join } from 'node:path';
import type { Admission } from '../../../app/cassandra-node/configuration/admit.ts';
import { JOIN_MODES } from '../../../app/cassandra-node/configuration/joining.ts';
import type { StepProgress } from '../../../app/operator/cluster/initialize-ring.ts';
import { fetchCassandra } from '../../cassandra/jars.ts';
import { bringUp } from './bring-up.ts';
import { makeNetwork, type RingNetwork } from './network.ts';
import { ACCOUNTS_HOST, everyRegion, planRegions, type RingDescription, type RingNode } from './plan.ts';
import { createRingProcesses, type NodeStatus, type RingProcesses } from './ring-processes.ts';
import { runFiles } from './run-files.ts';
import { makeRingSecrets } from './secrets.ts';
import { waitUntilServing, waitUntilTogether } from './standing.ts';
import { addReplicas, removeReplicas } from './witness.ts';

const NODE_ACTIONS = ['start', 'correct', 'stop', 'kill', 'freeze', 'thaw', 'erase', 'backup'] as const;

/** Startup takes minutes on a host that is running other tests. */
const START_MS_MAX = 600_000;

export interface SupervisedRing {
  readonly description: RingDescription;
  /** Starts the serving nodes, and creates the roles and keyspaces. */
  bringUp(): Promise<void>;
  /** @throws RangeError when there is no such node or action. */
  act(nodeName: string, action: string): Promise<void>;
  /**
   * Admits an empty node. With an empty mode, only reports whether the node is waiting. @throws RangeError for an
   * unknown node or mode.
   */
  admit(nodeName: string, mode: string): Promise<Admission>;
  /** Kills a node and restores its files from a backup. */
  restore(nodeName: string, backup: string): Promise<void>;
  /** @throws RangeError if a region is unknown, or the two are already partitioned. */
  cut(one: string, other: string): void;
  heal(one: string, other: string): void;
  /** Starts the witness and adds its replicas. Idempotent. */
  addWitness(): Promise<void>;
  /** Resets the cluster: heals partitions, restarts stopped nodes, replaces erased ones, and removes the witness. */
  mend(): Promise<void>;
  nodes(): readonly NodeStatus[];
  cuts(): readonly (readonly [string, string])[];
}

interface SupervisedRingOptions {
  readonly slot: number;
  readonly runFolder: string;
  readonly nodesPerRegion: number;
  readonly tell: (line: string) => void;
}

/** Creates the network and secrets, without starting any node. */
export async function superviseRing({
  slot,
  runFolder,
  nodesPerRegion,
  tell,
}: SupervisedRingOptions): Promise<SupervisedRing> {
  const files = runFiles(runFolder);
  const description = planRing({ slot, runFolder, nodesPerRegion });
  const jarsFolder = await fetchCassandra();
  await makeRingSecrets(description);
  const network = makeNetwork(slot, everyRegion(description));
  const processes = createRingProcesses({ network, runFolder, description, jarsFolder });
  const all = everyRegion(description).flatMap(({ nodes }) => nodes);
  const serving = description.regions.flatMap(({ nodes }) => nodes);
  const links = createLinks(description, network);
  const witness = createWitness(description, { processes, tell });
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
      await startTogether(serving, { processes, tell });
      const onProgress = ({ step, state }: StepProgress) => {
        if (state === 'done') tell(`${step}: after ${seconds()}`);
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
    mend: async () => {
      const have = await Promise.all(serving.map(processes.hasRows));
      // The cluster was never started.
      if (!have.includes(true)) return;
      for (const [one, other] of links.cuts()) links.heal(one, other);
      for (const node of all) if (processes.status(node).state === 'frozen') processes.thaw(node);
      await fillErased(serving, { processes, tell });
      await startTogether(serving, { processes, tell });
      await witness.remove();
    },
    nodes: () => all.map(processes.status),
  };
}

function planRing({ slot, runFolder, nodesPerRegion }: Omit<SupervisedRingOptions, 'tell'>): RingDescription {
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

function createWitness(description: RingDescription, parts: StartOptions) {
  const { nodes } = description.witness;
  const together = () => startTogether([...description.regions.flatMap((one) => one.nodes), ...nodes], parts);
  let isMember = false;
  return {
    add: async () => {
      for (const node of nodes) await parts.processes.admit(node, 'rebuild');
      await together();
      isMember = true;
      await addReplicas(description);
    },
    remove: async () => {
      if (!isMember) return;
      await together();
      await removeReplicas(description);
      for (const node of nodes) await parts.processes.erase(node);
      isMember = false;
    },
  };
}

interface StartOptions {
  readonly processes: RingProcesses;
  readonly tell: (line: string) => void;
}

/** Replaces the nodes that a test left erased, streaming their data from the other nodes. */
async function fillErased(nodes: readonly RingNode[], parts: StartOptions): Promise<void> {
  const have = await Promise.all(nodes.map((node) => parts.processes.hasRows(node)));
  const erased = nodes.filter((_, index) => !have[index]);
  if (erased.length === 0) return;
  const others = nodes.filter((node) => !erased.includes(node));
  await startTogether(others, parts);
  for (const node of erased) {
    await parts.processes.admit(node, 'replace');
    await startTogether([node], parts);
  }
}

/** Starts the stopped nodes and waits until all see each other. Fails if a node exits during startup. */
async function startTogether(nodes: readonly RingNode[], { processes, tell }: StartOptions): Promise<void> {
  const seconds = stopwatch();
  const limits = (node: RingNode) => ({
    msMax: START_MS_MAX,
    stillWorthIt: () => {
      if (processes.status(node).state === 'stopped') throw new Error(`${node.name} exited`);
    },
  });
  await Promise.all(
    nodes.map(async (node) => {
      const wasStopped = processes.status(node).state === 'stopped';
      await processes.start(node);
      await waitUntilServing(node, limits(node));
      if (wasStopped) tell(`${node.name} in ${node.dataCentre} is serving after ${seconds()}`);
    }),
  );
  await waitUntilTogether(nodes, { msMax: START_MS_MAX });
  tell(`all ${nodes.length} nodes see each other after ${seconds()}`);
}

function createLinks(
  description: RingDescription,
  network: RingNetwork,
): Pick<SupervisedRing, 'cut' | 'heal' | 'cuts'> {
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
