/**
 * The files and HTTP responses through which tests communicate with the supervisor, the process that runs a local
 * Cassandra test cluster.
 */

import { join } from 'node:path';
import type { NodeStatus } from './node-processes.ts';
import type { ProcessIdentity } from './process-identity.ts';

/** The cluster that a supervisor should create. */
export interface SupervisorRequest {
  /** The cluster is destroyed when this process exits. */
  readonly owner: ProcessIdentity;
  /** Nodes per serving region. */
  readonly nodesPerRegion: number;
  /** The initial state. With `ready`, the supervisor starts and initializes the nodes. With `bare`, the caller does. */
  readonly begins: 'ready' | 'bare';
  readonly productionDelays: boolean;
}

export interface SupervisorStatus {
  readonly phase: 'starting' | 'ready' | 'failed';
  /** Startup progress messages. */
  readonly progress: readonly string[];
  readonly nodes: readonly NodeStatus[];
  /** Pairs of regions that are partitioned from each other. */
  readonly cuts: readonly (readonly [string, string])[];
}

export function runFiles(folder: string) {
  return {
    request: join(folder, 'request.json'),
    /** The input of `picl-idp cluster init --ring`. */
    ring: join(folder, 'ring.json'),
    pid: join(folder, 'supervisor.pid'),
    socket: join(folder, 'supervisor.sock'),
    log: join(folder, 'supervisor.log'),
    secrets: join(folder, 'secrets'),
  };
}
