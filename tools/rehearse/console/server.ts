/**
 * The Unix socket server that receives the subcommands of `npm run rehearse`. Each connection sends one command and
 * receives JSON lines until the command finishes.
 */

import { rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';
import { explain } from '../../../app/platform/text/explain.ts';
import { type ConsoleRequest, type ConsoleResponse, requestSchema } from './protocol.ts';

export type CommandHandler = (request: ConsoleRequest, report: (line: string) => void) => Promise<unknown>;

/** @param path the socket path, in a directory that only root can access. */
export function serveConsole(path: string, handleCommand: CommandHandler): Server {
  rmSync(path, { force: true });
  return createServer((socket) => {
    const send = (response: ConsoleResponse) => void (socket.writable && socket.write(`${JSON.stringify(response)}\n`));
    socket.on('error', () => socket.destroy());
    // Readline re-emits socket errors, which would crash the rehearsal without a listener.
    const lines = createInterface({ input: socket }).on('error', () => undefined);
    lines.once('line', async (line) => {
      try {
        const request = requestSchema.parse(JSON.parse(line));
        send({ done: (await handleCommand(request, (progress) => send({ line: progress }))) ?? null });
      } catch (error) {
        send({ fault: explain(error) });
      }
      socket.end();
    });
  }).listen(path);
}
