/**
 * A cooperative scheduler for the Sync storage service. It runs each user's tasks one at a time, and pauses long tasks
 * so that other users are served.
 *
 * A task is a generator, and the code between two `yield`s is a step. A task can yield in two ways:
 * - `yield promise` waits for the promise, like `await`. If the promise rejects, the `yield` throws.
 * - A bare `yield` offers to pause. The scheduler accepts only if the task has used up its time slice.
 *
 * A task that does not have to wait runs to its end synchronously, inside the call that submits it.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { createEventLoopBudget } from './event-loop-budget.ts';
import { createPausePolicy } from './pause-policy.ts';
import type { Task } from './ports.ts';

/**
 * The time slice. Once a task has run this long, it pauses at the end of the current step. The same time is the budget
 * of all tasks together in one event loop iteration.
 */
const SLICE_MS = 5;

/**
 * Runs a task after the user's earlier tasks have finished. The limit on in-flight requests bounds the queue length.
 */
export type RunUserTask = <Result>(uid: number, task: Task<Result>) => Promise<Result>;

/** Wraps the reason of a rejected promise, which may itself be undefined. */
interface Rejection {
  readonly error: unknown;
}

/** @param afterStep is called after each step */
export function createUserScheduler(afterStep: () => void): RunUserTask {
  const locks = createUserLocks();
  const pausePolicy = createPausePolicy();
  const loopBudget = createEventLoopBudget(SLICE_MS);

  const pause = async (workedMs: number) => {
    await wait(pausePolicy.pauseMsAfter(workedMs));
    if (loopBudget.mustWait()) await loopBudget.waitForBudget();
  };

  const releaseLock = (uid: number, workedMs: number) => {
    if (workedMs >= SLICE_MS) {
      // The task used up its time slice in its last step, so it was not paused. Keep the lock for the length of a
      // pause. Otherwise a user could avoid all pauses by sending one such task after another.
      setTimeout(locks.release, pausePolicy.pauseMsAfter(workedMs), uid);
    } else if (locks.hasWaiters(uid)) {
      // Let the event loop serve other users between two tasks of this user.
      setImmediate(locks.release, uid);
    } else {
      locks.release(uid);
    }
  };

  return async (uid, task) => {
    pausePolicy.noteTask(uid);
    if (!locks.tryAcquire(uid)) await locks.waitToAcquire(uid);

    /** How long the task has run since it last waited or paused. */
    let workedMs = 0;
    /** Runs the task up to its next `yield`, and accounts for the time. A rejection is thrown inside the task. */
    const runStep = (rejection: Rejection | undefined) => {
      const startedAt = performance.now();
      try {
        return rejection === undefined ? task.next() : task.throw(rejection.error);
      } finally {
        afterStep();
        const stepMs = performance.now() - startedAt;
        workedMs += stepMs;
        loopBudget.spend(stepMs);
      }
    };

    try {
      if (loopBudget.mustWait()) await loopBudget.waitForBudget();
      let rejection: Rejection | undefined;
      for (;;) {
        const step = runStep(rejection);
        rejection = undefined;
        if (step.done === true) return step.value;
        const yieldedPromise = step.value;
        if (yieldedPromise === undefined && workedMs < SLICE_MS) continue;
        // Only a pause waits for the event loop budget. A yielded promise may deliver rows from MySQL, and the memory
        // limit counts them only once the task has turned them into a response.
        rejection = await rejectionOf(yieldedPromise ?? pause(workedMs));
        workedMs = 0;
      }
    } finally {
      releaseLock(uid, workedMs);
    }
  };
}

/** Waits until the promise settles. Resolves to undefined if it was fulfilled. */
function rejectionOf(promise: Promise<unknown>): Promise<Rejection | undefined> {
  return promise.then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
}

/** One FIFO mutex per user. */
interface UserLocks {
  /** Takes the lock if it is free. This is synchronous, so that an uncontended task starts without an `await`. */
  tryAcquire(uid: number): boolean;
  /** Resolves once the lock has been handed to the caller. Call it only right after `tryAcquire` has failed. */
  waitToAcquire(uid: number): Promise<void>;
  hasWaiters(uid: number): boolean;
  /** Hands the lock to the first waiter, or frees it if there is none. */
  release(uid: number): void;
}

function createUserLocks(): UserLocks {
  /** Has an entry for each lock that is held. The entry lists the callbacks that wake the lock's waiters. */
  const waitersByUid = new Map<number, (() => void)[]>();
  return {
    tryAcquire: (uid) => {
      if (waitersByUid.has(uid)) return false;
      waitersByUid.set(uid, []);
      return true;
    },
    waitToAcquire: (uid) => new Promise<void>((wake) => waitersByUid.get(uid)?.push(wake)),
    hasWaiters: (uid) => (waitersByUid.get(uid)?.length ?? 0) > 0,
    release: (uid) => {
      const wakeNext = waitersByUid.get(uid)?.shift();
      if (wakeNext === undefined) waitersByUid.delete(uid);
      else wakeNext();
    },
  };
}
