/**
 * A bounded pool of MySQL connections. The pool of mysql2 is not used, because it has no timeout for waiting callers
 * and cannot change its password.
 */

import { createWorkQueue } from '../../platform/concurrency/work-queue.ts';
import { outsideRequests } from '../../platform/http/request-id.ts';
import type { Session } from './session.ts';

export interface Pool {
  /** Lends a connection until `work` settles. @throws QueueFull, or the error of connecting */
  use<Result>(work: (session: Session) => Promise<Result>): Promise<Result>;
  close(): void;
}

/** How long a connection may keep reading from a former writer. */
const RECHECK_MS = 1000;

export interface PoolOptions {
  readonly open: () => Promise<Session>;
  /** Checks a reused connection, at most once a second. False replaces all idle ones. @default - no check */
  readonly isReusable?: ((session: Session) => Promise<boolean>) | undefined;
  readonly connectionsMax: number;
  readonly waitingMax: number;
  readonly maxWaitMs: number;
  /** An unused connection is closed after this time, which must be shorter than the server's `wait_timeout`. */
  readonly idleMs: number;
}

export function createPool(options: PoolOptions): Pool {
  const { open, isReusable, connectionsMax, waitingMax, maxWaitMs, idleMs } = options;
  const checkedAt = new WeakMap<Session, number>();
  const queue = createWorkQueue({ runningMax: connectionsMax, waitingMax, maxWaitMs });
  /** Least recently used first. */
  const idle: { readonly session: Session; readonly since: number }[] = [];
  let isClosed = false;

  const closeIdle = (minimumMs: number) => {
    while (idle[0] !== undefined && performance.now() - idle[0].since >= minimumMs) idle.shift()?.session.close();
  };
  const timer = setInterval(() => closeIdle(idleMs), idleMs / 2).unref();
  const takeIdle = (): Session | undefined => {
    closeIdle(idleMs);
    while (idle.at(-1)?.session.isOpen() === false) idle.pop();
    return idle.pop()?.session;
  };

  const takeReusable = async (): Promise<Session | undefined> => {
    const session = takeIdle();
    if (session === undefined || isReusable === undefined) return session;
    if (performance.now() - (checkedAt.get(session) ?? 0) < RECHECK_MS) return session;
    checkedAt.set(session, performance.now());
    let isKept = false;
    try {
      isKept = await isReusable(session);
    } finally {
      if (!isKept) {
        session.close();
        closeIdle(0);
      }
    }
    return isKept ? session : undefined;
  };

  return {
    use: (work) =>
      queue.run(async () => {
        if (isClosed) throw new Error('the MySQL connection pool is closed');
        const session = (await takeReusable()) ?? (await outsideRequests(open));
        if (!checkedAt.has(session)) checkedAt.set(session, performance.now());
        try {
          return await work(session);
        } finally {
          if (isClosed) session.close();
          else if (session.isOpen()) idle.push({ session, since: performance.now() });
          // The idle connections lead to the same unreachable or read-only server. Each would fail one more request.
          else closeIdle(0);
        }
      }),
    close: () => {
      isClosed = true;
      clearInterval(timer);
      closeIdle(0);
    },
  };
}
