/**
 * Limits the time that the tasks of all users together spend in one event loop iteration.
 *
 * The limit bounds memory. The response buffer of a closed connection is freed only at the end of an iteration, so one
 * long iteration could hold large responses for dozens of users at once.
 */

export interface EventLoopBudget {
  /** Whether this iteration's budget is used up, or other tasks are already waiting and must go first. */
  mustWait(): boolean;
  /**
   * Resolves in a later iteration, in FIFO order. Call it only if `mustWait` is true. The woken task must do its work
   * and call `spend` right away, because more tasks are woken for as long as the budget appears unused.
   */
  waitForBudget(): Promise<void>;
  /** Charges work to the current iteration. */
  spend(ms: number): void;
}

/** @param budgetMs how long tasks may work in one iteration before others have to wait */
export function createEventLoopBudget(budgetMs: number): EventLoopBudget {
  /** The callbacks that wake the waiting tasks, oldest first. */
  const waiting: (() => void)[] = [];
  let spentMs = 0;
  let isResetScheduled = false;

  /**
   * Wakes waiting tasks one after another until the budget is used up. Waking as many as fit lets their writes share
   * one disk flush, which the service needs in order to catch up with a backlog.
   */
  const wakeWaitingTasks = () => {
    if (spentMs >= budgetMs || waiting.length === 0) return;
    const wake = waiting.shift();
    wake?.();
    // The woken task runs in microtasks, and `spentMs` is out of date until it has. Node runs a `nextTick` callback
    // that was queued from a microtask only after all other microtasks, so the next check sees the task's time.
    queueMicrotask(() => process.nextTick(wakeWaitingTasks));
  };

  const resetBudget = () => {
    spentMs = 0;
    isResetScheduled = false;
    wakeWaitingTasks();
  };

  return {
    mustWait: () => spentMs >= budgetMs || waiting.length > 0,
    waitForBudget: () => new Promise<void>((wake) => waiting.push(wake)),
    spend: (ms) => {
      spentMs += ms;
      if (isResetScheduled) return;
      isResetScheduled = true;
      setImmediate(resetBudget);
    },
  };
}
