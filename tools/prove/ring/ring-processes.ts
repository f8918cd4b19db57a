/** The processes of a ring's nodes: started, killed, made to stand still, and ended, each by itself. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Admission, admitNode } from '../../../app/cassandra-node/configuration/admit.ts';
import { type JoinMode, noteMember } from '../../../app/cassandra-node/configuration/joining.ts';
import { RELOAD_MS_MAX, reloadCertificates } from '../../../app/cassandra-node/configuration/running.ts';
import { hasRows, StartRefused } from '../../../app/cassandra-node/configuration/volume.ts';
import { createManagementClient } from '../../../app/cassandra-node/management/client.ts';
import { copyBack, takeBackup } from './backups.ts';
import { type ConfigureOptions, configureNode, volumeOf } from './configuration.ts';
import type { RingNetwork } from './network.ts';
import type { RingNode } from './plan.ts';
import { waitUntilServing } from './standing.ts';

type NodeState = 'stopped' | 'running' | 'frozen';

export interface NodeStatus {
  readonly name: string;
  readonly state: NodeState;
  readonly pid: number | undefined;
}

/** Each step waits until it is done, but `start`, which ends when the process is there. */
export interface RingProcesses {
  /**
   * Configures the node and starts it, unless it runs. As on a server, a node without rows waits until it is admitted: its machine is there, and
   * Cassandra is not.
   */
  start(node: RingNode): Promise<void>;
  /** Lets a node without rows start, as `cassandra-node admit` does on a server, and starts it. */
  admit(node: RingNode, mode: JoinMode | undefined): Promise<Admission>;
  /** Has a running node take up its newest secret, as State Manager does on servers. */
  correct(node: RingNode): Promise<void>;
  /** Stops the node as on a server, with its memory flushed to disk; a paused node is resumed first. */
  stop(node: RingNode): Promise<void>;
  kill(node: RingNode): Promise<void>;
  /** Kills it, and removes all that it had. */
  erase(node: RingNode): Promise<void>;
  /** Copies its files as they are at one moment, as a snapshot of a volume has them. */
  backup(node: RingNode): Promise<void>;
  /** Erases it, and gives it the files of a backup. */
  restore(node: RingNode, backup: string): Promise<void>;
  hasRows(node: RingNode): Promise<boolean>;
  freeze(node: RingNode): void;
  thaw(node: RingNode): void;
  status(node: RingNode): NodeStatus;
}

type RingProcessesOptions = Omit<ConfigureOptions, 'folder'> & {
  readonly network: RingNetwork;
  /** Each node has a folder of its name in it. */
  readonly runFolder: string;
};

const STOP_MS_MAX = 60_000;
/** A node that streams its rows first, on a busy machine. */
const MEMBER_MS_MAX = 1_800_000;

export function createRingProcesses({ network, runFolder, ...configuration }: RingProcessesOptions): RingProcesses {
  const running = new Map<string, { readonly child: ChildProcess; frozen: boolean }>();

  const folderOf = ({ name }: RingNode) => join(runFolder, name);
  const end = async (node: RingNode, signal: 'SIGTERM' | 'SIGKILL') => {
    const child = running.get(node.name)?.child;
    if (child === undefined) return;
    const ended = once(child, 'exit');
    child.kill(signal);
    child.kill('SIGCONT');
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX);
    await ended.finally(() => clearTimeout(timer));
  };
  const erase = async (node: RingNode) => {
    await end(node, 'SIGKILL');
    await rm(folderOf(node), { recursive: true, force: true });
  };
  const signal = (node: RingNode, frozen: boolean) => {
    const process = running.get(node.name);
    if (process === undefined) throw new Error(`${node.name} does not run`);
    process.child.kill(frozen ? 'SIGSTOP' : 'SIGCONT');
    process.frozen = frozen;
  };

  const volumeFor = (node: RingNode) => volumeOf(node, { ...configuration, folder: folderOf(node) });
  /** On a server, the program beside Cassandra does it. */
  const forgetOnceMember = async (node: RingNode) => {
    const stillWorthIt = () => {
      if (!running.has(node.name)) throw new Error(`${node.name} ended`);
    };
    await waitUntilServing(node, { msMax: MEMBER_MS_MAX, stillWorthIt });
    await noteMember(volumeFor(node).RING_NODE_DATA_FOLDER);
  };
  const start = async (node: RingNode) => {
    if (running.has(node.name)) return;
    const folder = folderOf(node);
    await mkdir(folder, { recursive: true });
    const argumentsFile = await configureNode(node, { ...configuration, folder }).catch((error: unknown) => {
      if (error instanceof StartRefused && ['NO_ROWS', 'RESTORED'].includes(error.code)) return undefined;
      throw error;
    });
    if (argumentsFile === undefined) return;
    const log = openSync(join(folder, 'log'), 'a');
    // A supervisor that is killed takes its nodes along.
    const [command = '', ...before] = [...network.within(node), 'setpriv', '--pdeathsig', 'KILL', 'java'];
    // Java unpacks libraries, and leaves them behind when it is killed.
    const child = spawn(command, [...before, `-Djava.io.tmpdir=${folder}`, `@${argumentsFile}`], {
      cwd: folder,
      stdio: ['ignore', log, log],
    });
    running.set(node.name, { child, frozen: false });
    child.once('exit', () => running.delete(node.name));
    await once(child, 'spawn');
    // A node that ends before says how it joins at its next start as well.
    forgetOnceMember(node).catch(() => undefined);
  };

  return {
    start,
    admit: (node, mode) => admitNode(volumeFor(node), { mode, startCassandra: () => start(node) }),
    correct: async (node) => {
      await configureNode(node, { ...configuration, folder: folderOf(node) });
      const management = createManagementClient({ url: node.managementUrl, timeoutMs: RELOAD_MS_MAX });
      await reloadCertificates(management).finally(() => management.close());
    },
    stop: (node) => end(node, 'SIGTERM'),
    kill: (node) => end(node, 'SIGKILL'),
    erase,
    backup: async (node) => {
      signal(node, true);
      await takeBackup(volumeFor(node), configuration.description).finally(() => signal(node, false));
    },
    restore: async (node, backup) => {
      await erase(node);
      await copyBack(backup, volumeFor(node), configuration.description);
    },
    hasRows: (node) => hasRows(volumeFor(node).RING_NODE_DATA_FOLDER),
    freeze: (node) => signal(node, true),
    thaw: (node) => signal(node, false),
    status: ({ name }) => {
      const process = running.get(name);
      if (process === undefined) return { name, state: 'stopped', pid: undefined };
      return { name, state: process.frozen ? 'frozen' : 'running', pid: process.child.pid };
    },
  };
}
