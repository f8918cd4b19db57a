/**
 * Sends a subcommand of `npm run rehearse` to the running rehearsal (the local emulation of AWS) over a Unix socket.
 */

import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type ConsoleRequest, type ConsoleResponse, SOCKET } from './protocol.ts';
import { RUNTIME_DIRECTORY } from './runtime-directory.ts';

/** @throws Error if no rehearsal is running or the request fails. */
export async function sendConsoleRequest(request: ConsoleRequest, onLine: (line: string) => void): Promise<unknown> {
  const socket = connect(join(RUNTIME_DIRECTORY, SOCKET));
  const connectionFailure = new Promise<never>((_, reject) => {
    socket.once('error', (cause) =>
      reject(new Error('no rehearsal is running: start one with npm run rehearse', { cause })),
    );
  });
  const result = (async () => {
    socket.write(`${JSON.stringify(request)}\n`);
    for await (const line of createInterface({ input: socket })) {
      const response = JSON.parse(line) as ConsoleResponse;
      if ('line' in response) onLine(response.line);
      else if ('fault' in response) throw new Error(response.fault);
      else return response.done;
    }
    throw new Error('the rehearsal exited before responding');
  })();
  try {
    return await Promise.race([result, connectionFailure]);
  } finally {
    socket.destroy();
  }
}
