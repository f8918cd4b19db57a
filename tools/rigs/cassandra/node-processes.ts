/** Starts, stops, kills and pauses the Cassandra processes of a test cluster. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Admission, admitNode } from '../../../app/cassandra/node/configuration/admit.ts';
import { type JoinMode, markJoined } from '../../../app/cassandra/node/configuration/joining.ts';
import {
  CERTIFICATE_RELOAD_TIMEOUT_MS,
  reloadCertificates,
} from '../../../app/cassandra/node/configuration/running.ts';
import { hasCassandraData, StartRefused } from '../../../app/cassandra/node/configuration/volume.ts';
import { createManagementClient } from '../../../app/cassandra/node/management/client.ts';
import { restoreBackup, takeBackup } from './backups.ts';
import { type ConfigureOptions, configureNode, volumeSettings } from './configuration.ts';
import { prioritizeGarbageCollection } from './gc-priority.ts';
import { javaCommand } from './java-command.ts';
import type { ClusterNetwork } from './network.ts';
import type { TestNode } from './plan.ts';
import { waitUntilServing } from './wait-for-nodes.ts';

type NodeState = 'stopped' | 'running' | 'frozen';

export interface NodeStatus {
  readonly name: string;
  readonly state: NodeState;
  readonly pid: number | undefined;
}

/** Each method waits for completion, except `start`, which resolves once the process is spawned. */
export interface NodeProcesses {
  /** Configures and starts the node, unless it is running. As on AWS, a node without data starts only after `admit`. */
  start(node: TestNode): Promise<void>;
  /** Allows a node without data to join the cluster and starts it, as `cassandra-node admit` does. */
  admit(node: TestNode, mode: JoinMode | undefined): Promise<Admission>;
  /** Reloads a running node's secret and certificates, as SSM State Manager does on AWS. */
  correct(node: TestNode): Promise<void>;
  /** Stops the node gracefully, flushing its memtables. A paused node is resumed so that it can exit. */
  stop(node: TestNode): Promise<void>;
  kill(node: TestNode): Promise<void>;
  /** Kills the node and deletes its files. */
  erase(node: TestNode): Promise<void>;
  /** Takes a point-in-time copy of the node's files, like a volume snapshot. */
  backup(node: TestNode): Promise<void>;
  /** Erases the node and restores its files from a backup. */
  restore(node: TestNode, backup: string): Promise<void>;
  hasRows(node: TestNode): Promise<boolean>;
  freeze(node: TestNode): void;
  thaw(node: TestNode): void;
  status(node: TestNode): NodeStatus;
}

type NodeProcessesOptions = Omit<ConfigureOptions, 'folder'> & {
  readonly network: ClusterNetwork;
  /** Holds one directory per node. */
  readonly runFolder: string;
};

const STOP_TIMEOUT_MS = 60_000;
/** Long enough for a node to stream its data on a loaded host. */
const JOIN_TIMEOUT_MS = 1_800_000;

export function createNodeProcesses({ network, runFolder, ...configuration }: NodeProcessesOptions): NodeProcesses {
  const running = new Map<string, { readonly child: ChildProcess; frozen: boolean }>();

  const folderOf = ({ name }: TestNode) => join(runFolder, name);
  const terminate = async (node: TestNode, signal: 'SIGTERM' | 'SIGKILL') => {
    const child = running.get(node.name)?.child;
    if (child === undefined) return;
    const exited = once(child, 'exit');
    child.kill(signal);
    child.kill('SIGCONT');
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await exited.finally(() => clearTimeout(timer));
  };
  const erase = async (node: TestNode) => {
    await terminate(node, 'SIGKILL');
    await rm(folderOf(node), { recursive: true, force: true });
  };
  const setFrozen = (node: TestNode, frozen: boolean) => {
    const nodeProcess = running.get(node.name);
    if (nodeProcess === undefined) throw new Error(`${node.name} is not running`);
    nodeProcess.child.kill(frozen ? 'SIGSTOP' : 'SIGCONT');
    nodeProcess.frozen = frozen;
  };

  const volumeFor = (node: TestNode) => volumeSettings(node, { ...configuration, folder: folderOf(node) });
  /** Records that the node has joined. On AWS, the node's sidecar process does this. */
  const recordJoin = async (node: TestNode) => {
    const throwIfAborted = () => {
      if (!running.has(node.name)) throw new Error(`${node.name} exited`);
    };
    await waitUntilServing(node, { timeoutMs: JOIN_TIMEOUT_MS, throwIfAborted });
    await markJoined(volumeFor(node).RING_NODE_DATA_FOLDER);
  };
  const start = async (node: TestNode) => {
    if (running.has(node.name)) return;
    const folder = folderOf(node);
    await mkdir(folder, { recursive: true });
    const argumentsFile = await configureNode(node, { ...configuration, folder }).catch((error: unknown) => {
      // An empty or restored node stays stopped until it is admitted.
      if (error instanceof StartRefused && ['NO_ROWS', 'RESTORED'].includes(error.code)) return undefined;
      throw error;
    });
    if (argumentsFile === undefined) return;
    const log = openSync(join(folder, 'log'), 'a');
    const commandLine = [...network.within(node), ...javaCommand({ folder, argumentsFile })];
    const [command = '', ...args] = commandLine;
    const child = spawn(command, args, { cwd: folder, stdio: ['ignore', log, log] });
    running.set(node.name, { child, frozen: false });
    child.once('exit', () => running.delete(node.name));
    await once(child, 'spawn');
    // Errors are ignored. A node that exits before it has joined stays admitted, and tries to join again at its next
    // start. One whose priority cannot be raised only pauses for longer.
    recordJoin(node)
      .then(() => prioritizeGarbageCollection(Number(child.pid)))
      .catch(() => undefined);
  };

  return {
    start,
    admit: (node, mode) => admitNode(volumeFor(node), { mode, startCassandra: () => start(node) }),
    correct: async (node) => {
      await configureNode(node, { ...configuration, folder: folderOf(node) });
      const management = createManagementClient({ url: node.managementUrl, timeoutMs: CERTIFICATE_RELOAD_TIMEOUT_MS });
      await reloadCertificates(management).finally(() => management.close());
    },
    stop: (node) => terminate(node, 'SIGTERM'),
    kill: (node) => terminate(node, 'SIGKILL'),
    erase,
    backup: async (node) => {
      setFrozen(node, true);
      await takeBackup(volumeFor(node), configuration.description).finally(() => setFrozen(node, false));
    },
    restore: async (node, backup) => {
      await erase(node);
      await restoreBackup(backup, volumeFor(node), configuration.description);
    },
    hasRows: (node) => hasCassandraData(volumeFor(node).RING_NODE_DATA_FOLDER),
    freeze: (node) => setFrozen(node, true),
    thaw: (node) => setFrozen(node, false),
    status: ({ name }) => {
      const nodeProcess = running.get(name);
      if (nodeProcess === undefined) return { name, state: 'stopped', pid: undefined };
      return { name, state: nodeProcess.frozen ? 'frozen' : 'running', pid: nodeProcess.child.pid };
    },
  };
}
