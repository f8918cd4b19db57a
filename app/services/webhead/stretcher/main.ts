/**
 * Entry point of the stretcher, the password hashing process. One runs per host at low priority, so that logins do not
 * slow other requests.
 */

import { rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { dirname } from 'node:path';
import * as z from 'zod';
import type { Log } from '../../../platform/log/log.ts';
import { runService } from '../../../platform/process/lifecycle.ts';
import { readConfig } from '../../../platform/settings/config.ts';
import { integerFrom } from '../../../platform/settings/setting-types.ts';
import { type Stretcher, StretcherBusy, TooManyHashes } from './client.ts';
import { createLocalStretcher } from './local.ts';
import { readMessages, stretcherRequest, writeMessage } from './wire.ts';

/** These variables are set by the parent, the primary process of the webhead (the public HTTP service). */
const STRETCHER_SETTINGS = z.strictObject({
  STRETCHER_SOCKET: z
    .string()
    .min(1)
    .describe('path of the Unix socket, in a directory that only the webhead can access'),
  STRETCHER_THREADS: integerFrom(1, 128),
  STRETCHER_WAITING_MAX: integerFrom(0, 10_000),
  STRETCHER_WAIT_MS_MAX: integerFrom(1, 60_000),
});

await runService({
  name: 'stretcher',
  logLevel: 'info',
  start: async ({ environment, log }) => {
    const config = readConfig('STRETCHER_', STRETCHER_SETTINGS, environment);
    // Only root may raise a priority that is lower already.
    setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
    const stretcher = createLocalStretcher({
      threads: config.STRETCHER_THREADS,
      waitingMax: config.STRETCHER_WAITING_MAX,
      maxWaitMs: config.STRETCHER_WAIT_MS_MAX,
      log,
    });
    const sockets = new Set<Socket>();
    const server = createServer((socket) => {
      sockets.add(socket);
      socket.on('close', () => sockets.delete(socket));
      serve(socket, stretcher, log);
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen(config.STRETCHER_SOCKET, resolve);
    });
    // Remove the socket directory when the parent exits, because a killed parent cannot clean up.
    process.once('disconnect', () => rmSync(dirname(config.STRETCHER_SOCKET), { recursive: true, force: true }));
    return {
      ports: {},
      // The workers have already stopped. Any remaining client sees its connection close.
      stop: () =>
        new Promise((resolve) => {
          server.close(() => resolve());
          for (const socket of sockets) socket.destroy();
        }),
    };
  },
});

/** Serves one connection. Queued requests are dropped if the client cancels them or disconnects. */
function serve(socket: Socket, stretcher: Stretcher, log: Log): void {
  const pending = new Map<number, AbortController>();
  socket.on('error', (error) => log.warn({ err: error }, 'stretcher connection error'));
  socket.on('close', () => {
    for (const controller of pending.values()) controller.abort();
  });
  readMessages(socket, stretcherRequest, (request) => {
    const { id } = request;
    // `gone` cancels an earlier request.
    if ('gone' in request) {
      pending.get(id)?.abort();
      return;
    }
    const controller = new AbortController();
    pending.set(id, controller);
    stretcher
      .stretch({ ...request, signal: controller.signal })
      .then(({ verifyHash, wrapwrapKey }) => writeMessage(socket, { id, verifyHash, wrapwrapKey }))
      .catch((error: unknown) => {
        const isOverShare = error instanceof TooManyHashes;
        const isExpected = isOverShare || error instanceof StretcherBusy;
        if (!isExpected) log.error({ err: error }, 'password hashing failed');
        writeMessage(socket, { id, refused: isExpected ? error.message : 'stretching failed', isOverShare });
      })
      .finally(() => pending.delete(id));
  });
}
