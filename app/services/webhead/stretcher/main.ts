/**
 * Entry point of the stretcher, the password hashing process. One runs per host at low priority, so that logins do not
 * slow other requests.
 */

import { rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { dirname } from 'node:path';
import * as z from 'zod';
import { stretchPassword } from '../../../domain/accounts/verifier.ts';
import { integerFrom, readConfig } from '../../../platform/config.ts';
import { logListening, runService } from '../../../platform/lifecycle.ts';
import type { Log } from '../../../platform/log.ts';
import { processMetrics } from '../../../platform/metrics.ts';
import { ClientQueueFull, createWorkQueue, QueueFull, type WorkQueue } from '../../../platform/work-queue.ts';
import { readMessages, stretcherRequest, writeMessage } from './wire.ts';

/** The fraction of the queue that one site (an IPv4 address or IPv6 /48) may fill. */
const SITE_SHARE = 0.75;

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
    const queue = createWorkQueue({
      runningMax: config.STRETCHER_THREADS,
      waitingMax: config.STRETCHER_WAITING_MAX,
      waitingPerClientMax: Math.ceil(SITE_SHARE * config.STRETCHER_WAITING_MAX),
      maxWaitMs: config.STRETCHER_WAIT_MS_MAX,
    });
    processMetrics.gauge('stretching.waiting', queue.waiting);
    const sockets = new Set<Socket>();
    const server = createServer((socket) => {
      sockets.add(socket);
      socket.on('close', () => sockets.delete(socket));
      serve(socket, queue, log);
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen(config.STRETCHER_SOCKET, resolve);
    });
    // Remove the socket directory when the parent exits, because a killed parent cannot clean up.
    process.once('disconnect', () => rmSync(dirname(config.STRETCHER_SOCKET), { recursive: true, force: true }));
    logListening({});
    return {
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
function serve(socket: Socket, queue: WorkQueue, log: Log): void {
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
    stretch(request, { queue, signal: controller.signal, site: request.site })
      .then((keys) => writeMessage(socket, { id, ...keys }))
      .catch((error: unknown) => {
        if (!(error instanceof QueueFull)) log.error({ err: error }, 'password hashing failed');
        const refused = error instanceof QueueFull ? error.message : 'stretching failed';
        writeMessage(socket, { id, refused, isOverShare: error instanceof ClientQueueFull });
      })
      .finally(() => pending.delete(id));
  });
}

async function stretch(
  { authPW, authSalt, verifierVersion }: { authPW: string; authSalt: string; verifierVersion: 1 | 2 },
  { queue, signal, site }: { queue: WorkQueue; signal: AbortSignal; site: string | undefined },
): Promise<{ verifyHash: string; wrapwrapKey: string }> {
  const password = { authPW: Buffer.from(authPW, 'hex'), authSalt: Buffer.from(authSalt, 'hex'), verifierVersion };
  const { verifyHash, wrapwrapKey } = await queue.run(() => stretchPassword(password), signal, site);
  return { verifyHash: verifyHash.toString('hex'), wrapwrapKey: wrapwrapKey.toString('hex') };
}
