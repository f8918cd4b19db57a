/**
 * The HTTP API of the supervisor, the process that runs a local Cassandra test cluster. It is served on a Unix socket.
 */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { explain } from '../../../app/platform/text/explain.ts';
import type { SupervisorStatus } from './run-files.ts';
import type { SupervisedCluster } from './supervised-cluster.ts';

interface SupervisorDeps {
  readonly cluster: SupervisedCluster;
  /** Waits for the cluster lock. @returns a function that releases it. */
  readonly acquireLock: () => Promise<() => void>;
  readonly status: () => SupervisorStatus;
}

/**
 * Serves these routes:
 * - GET /status returns the cluster's status.
 * - GET /turn responds once the caller has the cluster lock, and holds the lock until the caller disconnects.
 * - POST /nodes/NODE/ACTION runs an action, such as `start`, `stop` or `kill`, on a node.
 * - POST /nodes/NODE/admit/MODE lets an empty node join the cluster. MODE is one of `JOIN_MODES`, such as `replace`.
 * - POST /nodes/NODE/restore/BACKUP kills a node and restores its files from a backup.
 * - POST /links/REGION/REGION/cut partitions two regions from each other.
 * - POST /links/REGION/REGION/heal reconnects the two regions.
 * - POST /witness adds the witness (a tie-breaking node in a third region).
 */
export async function serveSupervisor(socket: string, deps: SupervisorDeps): Promise<void> {
  const server = createServer((request, response) => {
    handle(request, response, deps).catch((error: unknown) => {
      const message = explain(error);
      if (!response.headersSent) send(response, error instanceof RangeError ? 400 : 500, { message });
    });
  });
  // A client may wait for the lock, or hold it, for a whole test run.
  server.requestTimeout = 0;
  server.listen(socket);
  await once(server, 'listening');
}

async function handle(request: IncomingMessage, response: ServerResponse, deps: SupervisorDeps): Promise<void> {
  const { cluster, acquireLock, status } = deps;
  const { pathname } = new URL(request.url ?? '/', 'http://supervisor');
  // After /nodes, the segments are a node, an action and the action's argument.
  // After /links, they are a region, its peer region, and `cut` or `heal`.
  const [resource = '', target = '', actionOrPeer = '', argument = ''] = pathname.split('/').slice(1);
  switch (`${request.method} ${resource}`) {
    case 'GET status':
      return send(response, 200, status());
    case 'GET turn':
      return holdLock(response, acquireLock);
    case 'POST nodes':
      if (actionOrPeer === 'admit') return send(response, 200, { state: await cluster.admit(target, argument) });
      await (actionOrPeer === 'restore' ? cluster.restore(target, argument) : cluster.runAction(target, actionOrPeer));
      return send(
        response,
        200,
        cluster.nodes().find(({ name }) => name === target),
      );
    case 'POST links':
      if (argument === 'cut') cluster.cut(target, actionOrPeer);
      else if (argument === 'heal') cluster.heal(target, actionOrPeer);
      else throw new RangeError(`action must be cut or heal, got ${argument}`);
      return send(response, 200, { cuts: cluster.cuts() });
    case 'POST witness':
      await cluster.addWitness();
      return send(response, 200, status());
    default:
      return send(response, 404, { message: `no ${request.method} ${pathname}` });
  }
}

async function holdLock(response: ServerResponse, acquireLock: SupervisorDeps['acquireLock']): Promise<void> {
  const release = await acquireLock();
  if (response.closed) return release();
  response.once('close', release);
  response.writeHead(200, { 'content-type': 'application/json' });
  response.write('{}');
}

function send(response: ServerResponse, statusCode: number, body: unknown): void {
  response.writeHead(statusCode, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}
