/** The HTTP client for the supervisor, the process that runs a local Cassandra test cluster. */

import { once } from 'node:events';
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import type { SupervisorStatus } from './run-files.ts';

interface SupervisorClient {
  /** Returns undefined if the supervisor is not listening. */
  status(): Promise<SupervisorStatus | undefined>;
  /** @param path for example `/nodes/ring-1/kill`. @throws Error with the supervisor's message. */
  post(path: string): Promise<void>;
  /** Waits for the cluster lock. @returns a function that releases it. Exiting the process releases it too. */
  lock(): Promise<() => void>;
}

/** Long enough for a graceful node stop or a cluster reset. */
const REQUEST_TIMEOUT_MS = 300_000;

/** @param socket the supervisor's Unix socket. */
export function supervisorClient(socket: string): SupervisorClient {
  const send = async (method: string, path: string): Promise<string> => {
    // `agent: false` opens a new connection for each request, because a busy supervisor may close a keep-alive
    // connection without notice.
    const outgoing = request({ socketPath: socket, method, path, timeout: REQUEST_TIMEOUT_MS, agent: false });
    outgoing.once('timeout', () => outgoing.destroy(new Error(`no response within ${REQUEST_TIMEOUT_MS} ms`)));
    const response = await sendAndAwaitResponse(outgoing);
    const text = (await response.setEncoding('utf8').toArray()).join('');
    if (response.statusCode !== 200) throw new Error(`the cluster supervisor rejected ${method} ${path}: ${text}`);
    return text;
  };
  return {
    status: async () => {
      try {
        return JSON.parse(await send('GET', '/status'));
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'ENOENT' || code === 'ECONNREFUSED') return undefined;
        throw error;
      }
    },
    post: async (path) => {
      await send('POST', path);
    },
    lock: async () => {
      // The supervisor responds when it grants the lock, and releases the lock when this connection closes.
      const outgoing = request({ socketPath: socket, path: '/turn', agent: false });
      const response = await sendAndAwaitResponse(outgoing);
      // The connection that holds the lock must not keep the process alive.
      response.socket.unref();
      response.on('error', () => undefined);
      return () => outgoing.destroy();
    },
  };
}

async function sendAndAwaitResponse(outgoing: ClientRequest): Promise<IncomingMessage> {
  outgoing.end();
  const [response] = await once(outgoing, 'response');
  return response;
}
