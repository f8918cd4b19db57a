/** The files and HTTP responses through which tests communicate with a cluster's supervisor. */

import { join } from 'node:path';
import type { NodeStatus } from './node-processes.ts';
import type { ProcessIdentity } from './process-identity.ts';

/** The cluster that a supervisor should create. */
export interface SupervisorRequest {
  /** The cluster is destroyed when this process exits. */
  readonly owner: ProcessIdentity;
  /** Nodes per serving region. */
  readonly nodesPerRegion: number;
  /** With `bare`, the caller starts the nodes. */
  readonly begins: 'ready' | 'bare';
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
