/** Answers the console: each request is one command, each answer lines of JSON until it is done. */

import { rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';
import { explain } from '../../../app/operator/explain.ts';
import { type Answer, type ConsoleRequest, requestSchema } from './protocol.ts';

export type Commands = (request: ConsoleRequest, say: (line: string) => void) => Promise<unknown>;

/** @param path of the socket, in a folder that only root may enter. */
export function serveConsole(path: string, commands: Commands): Server {
  rmSync(path, { force: true });
  return createServer((socket) => {
    const answer = (one: Answer) => void (socket.writable && socket.write(`${JSON.stringify(one)}\n`));
    socket.on('error', () => socket.destroy());
    // The lines repeat each error of their socket, which without a listener would end the rehearsal.
    const lines = createInterface({ input: socket }).on('error', () => undefined);
    lines.once('line', async (line) => {
      try {
        const request = requestSchema.parse(JSON.parse(line));
        answer({ done: (await commands(request, (said) => answer({ line: said }))) ?? null });
      } catch (error) {
        answer({ fault: explain(error) });
      }
      socket.end();
    });
  }).listen(path);
}
