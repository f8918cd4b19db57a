/**
 * A cooperative scheduler for the Sync storage service. Each user's tasks run one at a time. A task is a generator, and
 * a long task is paused between its steps so that other users are served.
 */

import { setTimeout as wait } from 'node:timers/promises';
import type { Task } from './ports.ts';

/** The time slice. Once a task has run this long, it pauses at the end of the current step. */
const SLICE_MS = 5;
/**
 * The minimum pause. `setImmediate` would be too short, because another user's request needs several event loop
 * iterations to complete.
 */
const PAUSE_MS = 2;
/** A user counts as the only one once no other user has started a task for this long. */
const ALONE_AFTER_MS = 2000;

/**
 * Runs a task after the user's earlier tasks have finished. The limit on in-flight requests bounds the queue length.
 */
export type RunUserTask = <Result>(uid: number, steps: Task<Result>) => Promise<Result>;

/** Wraps the reason of a rejected promise, which may itself be undefined. */
interface Rejection {
  readonly error: unknown;
}

/** @param afterStep is called after each step */
export function createUserScheduler(afterStep: () => void): RunUserTask {
  /** For each user with a running task, the callbacks that start the user's queued tasks. */
  const queues = new Map<number, (() => void)[]>();
  const { noteUser, pauseAfter } = createPauses();
  const startNext = (uid: number) => {
    const start = queues.get(uid)?.shift();
    if (start === undefined) queues.delete(uid);
    else start();
  };
  const scheduleNext = (uid: number, workedMs: number) => {
    if (workedMs >= SLICE_MS) setTimeout(startNext, pauseAfter(workedMs), uid);
    else if (queues.get(uid)?.length === 0) queues.delete(uid);
    else setImmediate(startNext, uid);
  };
  const loopBudget = createEventLoopBudget();
  const pause = async (workedMs: number) => {
    await wait(pauseAfter(workedMs));
    if (loopBudget.isFull()) await loopBudget.nextIteration();
  };
  /** Returns a promise that resolves when the task may start, or undefined if the task can start immediately. */
  const enqueue = (uid: number) => {
    const queue = queues.get(uid);
    if (queue === undefined) return void queues.set(uid, []);
    return new Promise<void>((start) => queue.push(start));
  };
  return async (uid, steps) => {
    noteUser(uid);
    const ready = enqueue(uid);
    if (ready !== undefined) await ready;
    let workedMs = 0;
    /** Resumes the task. If the promise that it yielded was rejected, its `yield` throws, as an `await` would. */
    const runStep = (rejection: Rejection | undefined) => {
      const startedAt = performance.now();
      try {
        return rejection === undefined ? steps.next() : steps.throw(rejection.error);
      } finally {
        afterStep();
        const ms = performance.now() - startedAt;
        workedMs += ms;
        loopBudget.spend(ms);
      }
    };
    try {
      if (loopBudget.isFull()) await loopBudget.nextIteration();
      let rejection: Rejection | undefined;
      for (;;) {
        const step = runStep(rejection);
        rejection = undefined;
        if (step.done === true) return step.value;
        if (step.value === undefined && workedMs < SLICE_MS) continue;
        try {
          // A query's result is handled at once, because it does not count toward the memory limits until then.
          await (step.value ?? pause(workedMs));
        } catch (error) {
          rejection = { error };
        }
        workedMs = 0;
      }
    } finally {
      scheduleNext(uid, workedMs);
    }
  };
}

/**
 * Chooses the length of a pause. While there are several users, it grows with the time worked. Another user's request
 * can then finish within one pause, instead of waiting behind several long steps.
 */
function createPauses() {
  let lastUid: number | undefined;
  let sharedUntil = 0;
  return {
    noteUser: (uid: number) => {
      if (lastUid !== undefined && uid !== lastUid) sharedUntil = performance.now() + ALONE_AFTER_MS;
      lastUid = uid;
    },
    pauseAfter: (workedMs: number) =>
      performance.now() < sharedUntil ? Math.max(PAUSE_MS, Math.min(20, workedMs / 4)) : PAUSE_MS,
  };
}

/**
 * Limits the time that all users' tasks together spend in one event loop iteration. The response buffer of a closed
 * connection is freed only at the end of an iteration. Without this limit, large responses for dozens of users could be
 * in memory at once.
 */
function createEventLoopBudget() {
  const waiting: (() => void)[] = [];
  let spentMs = 0;
  let isScheduled = false;
  // Waking only one task per iteration would turn a stall into an outage: a backlog makes iterations slow, and each
  // write would need its own flush.
  const wakeUntilFull = () => {
    if (spentMs >= SLICE_MS || waiting.length === 0) return;
    waiting.shift()?.();
    // A tick that a microtask queues runs after all microtasks, so the woken task has spent its time by then.
    queueMicrotask(() => process.nextTick(wakeUntilFull));
  };
  const schedule = () => {
    if (isScheduled) return;
    isScheduled = true;
    setImmediate(() => {
      [spentMs, isScheduled] = [0, false];
      wakeUntilFull();
    });
  };
  return {
    isFull: () => spentMs >= SLICE_MS || waiting.length > 0,
    /** Waits for a later iteration. Waiters are woken in FIFO order, and must then call `spend`. */
    nextIteration: () => new Promise<void>((start) => waiting.push(start)),
    spend: (ms: number) => {
      spentMs += ms;
      schedule();
    },
  };
}
