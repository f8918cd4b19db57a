/** Runs each user's work one request at a time, and pauses long work so that other users are served. */

import { setTimeout as wait } from 'node:timers/promises';
import type { Steps } from './store/steps.ts';

/** Work pauses after the step in which it has run this long. */
const SLICE_MS = 5;
/** A timer, not `setImmediate`: another user's request needs several iterations of the event loop to be accepted, read and answered. */
const PAUSE_MS = 2;
/** After a long step the pause is longer, so that a waiting request completes in it and does not wait for a step in each iteration. */
const pauseAfter = (workedMs: number) => Math.max(PAUSE_MS, Math.min(20, workedMs / 4));

/** Runs the steps after the user's earlier work has ended. The bound on requests in flight limits how much of it waits. */
export type TakeTurn = <Result>(uid: number, steps: Steps<Result>) => Promise<Result>;

/** @param afterStep is called after each step */
export function createTurns(afterStep: () => void): TakeTurn {
  /** By user with work in progress: the functions that start the waiting work. */
  const queues = new Map<number, (() => void)[]>();
  const pass = (uid: number) => {
    const start = queues.get(uid)?.shift();
    if (start === undefined) queues.delete(uid);
    else start();
  };
  const passLater = (uid: number, workedMs: number) => {
    if (workedMs >= SLICE_MS) setTimeout(pass, pauseAfter(workedMs), uid);
    else if (queues.get(uid)?.length === 0) queues.delete(uid);
    else setImmediate(pass, uid);
  };
  const loop = createLoopShare();
  /** @returns undefined if the user has no work in progress, so the caller can start immediately */
  const enqueue = (uid: number) => {
    const queue = queues.get(uid);
    if (queue === undefined) return void queues.set(uid, []);
    return new Promise<void>((start) => queue.push(start));
  };
  return async (uid, steps) => {
    const turn = enqueue(uid);
    if (turn !== undefined) await turn;
    let workedMs = 0;
    const runStep = () => {
      const startedAt = performance.now();
      try {
        return steps.next();
      } finally {
        afterStep();
        const ms = performance.now() - startedAt;
        workedMs += ms;
        loop.spend(ms);
      }
    };
    try {
      for (;;) {
        if (loop.isFull()) await loop.nextIteration();
        let step = runStep();
        while (step.done !== true && workedMs < SLICE_MS) step = runStep();
        if (step.done === true) return step.value;
        await wait(pauseAfter(workedMs));
        workedMs = 0;
      }
    } finally {
      passLater(uid, workedMs);
    }
  };
}

/**
 * Limits the work of all users in one iteration of the event loop. A closed connection frees its response only at the end of an
 * iteration, so dozens of users who each get a large page in the same one would hold them all at once.
 */
function createLoopShare() {
  const waiting: (() => void)[] = [];
  let spentMs = 0;
  let isScheduled = false;
  const schedule = () => {
    if (isScheduled) return;
    isScheduled = true;
    setImmediate(() => {
      [spentMs, isScheduled] = [0, false];
      waiting.shift()?.();
    });
  };
  return {
    isFull: () => spentMs >= SLICE_MS || waiting.length > 0,
    /** Resolves for one caller per iteration, in order. The caller's `spend` schedules the next. */
    nextIteration: () => new Promise<void>((start) => waiting.push(start)),
    spend: (ms: number) => {
      spentMs += ms;
      schedule();
    },
  };
}
