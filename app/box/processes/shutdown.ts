/** Ends the process of a box (the single-host deployment) on a signal or an uncaught error. No service does that itself. */

import type { Log } from '../../platform/log/log.ts';
import type { Child } from '../../platform/process/child.ts';

export const EXIT_FAILURE = 1;
/** Ctrl-C arrives twice under npm: from the terminal, and forwarded. Only a later signal aborts the shutdown. */
const REPEATED_SIGNAL_MS = 1000;

/** A service, child process or job. */
export type Stoppable = Pick<Child, 'stop'> & Partial<Pick<Child, 'expectExit'>>;

export interface Shutdown {
  hasBegun(): boolean;
  /** Stops everything in reverse start order, then exits. Another call, a second or more later, exits at once. */
  exit(code: number): Promise<void>;
}

/**
 * Installs the process's handlers.
 * @param children the caller appends to this list
 * @param cleanUp runs last
 */
export function createShutdown(children: readonly Stoppable[], log: Log, cleanUp: () => Promise<void>): Shutdown {
  let begunAt: number | undefined;
  const exit = async (code: number) => {
    if (begunAt !== undefined) {
      if (performance.now() - begunAt > REPEATED_SIGNAL_MS) process.exit(EXIT_FAILURE);
      return;
    }
    begunAt = performance.now();
    let exitCode = code;
    for (const child of children) child.expectExit?.();
    for (const child of children.toReversed())
      await child.stop().catch((err: unknown) => {
        log.error({ err }, 'stop failed');
        exitCode ||= EXIT_FAILURE;
      });
    await cleanUp();
    process.exit(exitCode);
  };
  // Exit at once, because the state is unknown. Acknowledged writes are already durable, and child processes exit with
  // their parent.
  const fail = (err: unknown) => {
    log.fatal({ err }, 'exiting after an unhandled error');
    process.exit(EXIT_FAILURE);
  };
  process.on('uncaughtException', fail).on('unhandledRejection', fail);
  process.on('SIGTERM', () => void exit(0)).on('SIGINT', () => void exit(0));
  return { hasBegun: () => begunAt !== undefined, exit };
}
