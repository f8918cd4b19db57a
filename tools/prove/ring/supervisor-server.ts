/** What a ring's supervisor does for others, by HTTP over its Unix socket. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { explain } from '../../../app/operator/explain.ts';
import type { RingStatus } from './run-files.ts';
import type { SupervisedRing } from './supervised-ring.ts';

interface SupervisorParts {
  readonly ring: SupervisedRing;
  /** Waits for a turn. @returns what gives it back */
  readonly takeTurn: () => Promise<() => void>;
  readonly status: () => RingStatus;
}

/**
 * Answers GET /status, POST /nodes/NODE/ACTION, POST /nodes/NODE/admit/MODE or restore/BACKUP, POST /links/REGION/REGION/cut or heal, POST /witness, and GET /turn, whose answer
 * begins when it is the asker's turn and ends when the asker hangs up.
 */
export async function serveSupervisor(socket: string, parts: SupervisorParts): Promise<void> {
  const server = createServer((request, response) => {
    answer(request, response, parts).catch((error: unknown) => {
      const message = explain(error);
      if (!response.headersSent) send(response, error instanceof RangeError ? 400 : 500, { message });
    });
  });
  // A turn may be waited for, and had, for as long as a proof takes.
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
