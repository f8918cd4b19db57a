/** The HTTP API of a test cluster's supervisor, served on a Unix socket. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { explain } from '../../../app/operator/explain.ts';
import type { RingStatus } from './run-files.ts';
import type { SupervisedRing } from './supervised-ring.ts';

interface SupervisorParts {
  readonly ring: SupervisedRing;
  /** Waits for the cluster lock. @returns a function that releases it. */
  readonly takeTurn: () => Promise<() => void>;
  readonly status: () => RingStatus;
}

/**
 * Serves these routes:
 * GET /status
 * GET /turn, which responds once the caller has the cluster lock, and holds it until the caller disconnects
 * POST /nodes/NODE/ACTION, /nodes/NODE/admit/MODE, /nodes/NODE/restore/BACKUP
 * POST /links/REGION/REGION/cut, /links/REGION/REGION/heal
 * POST /witness
 */
export async function serveSupervisor(socket: string, parts: SupervisorParts): Promise<void> {
  const server = createServer((request, response) => {
    answer(request, response, parts).catch((error: unknown) => {
      const message = explain(error);
      if (!response.headersSent) send(response, error instanceof RangeError ? 400 : 500, { message });
    });
  });
  // A client may wait for the lock, or hold it, for a whole test run.
  server.requestTimeout = 0;
  server.listen(socket);
  await once(server, 'listening');
}

async function answer(request: IncomingMessage, response: ServerResponse, parts: SupervisorParts): Promise<void> {
  const { ring, takeTurn, status } = parts;
  const { pathname } = new URL(request.url ?? '/', 'http://supervisor');
  const [kind = '', one = '', other = '', action = ''] = pathname.split('/').slice(1);
  switch (`${request.method} ${kind}`) {
    case 'GET status':
      return send(response, 200, status());
    case 'GET turn':
      return lend(response, takeTurn);
    case 'POST nodes':
      if (other === 'admit') return send(response, 200, { state: await ring.admit(one, action) });
      await (other === 'restore' ? ring.restore(one, action) : ring.act(one, other));
      return send(
        response,
        200,
        ring.nodes().find(({ name }) => name === one),
      );
    case 'POST links':
      if (action === 'cut') ring.cut(one, other);
      else if (action === 'heal') ring.heal(one, other);
      else throw new RangeError(`action must be cut or heal, got ${action}`);
      return send(response, 200, { cuts: ring.cuts() });
    case 'POST witness':
      await ring.addWitness();
      return send(response, 200, status());
    default:
      return send(response, 404, { message: `no ${request.method} ${pathname}` });
  }
}

async function lend(response: ServerResponse, takeTurn: SupervisorParts['takeTurn']): Promise<void> {
  const giveBack = await takeTurn();
  if (response.closed) return giveBack();
  response.once('close', giveBack);
  response.writeHead(200, { 'content-type': 'application/json' });
  response.write('{}');
}

function send(response: ServerResponse, statusCode: number, body: unknown): void {
  response.writeHead(statusCode, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}
