/** A condition variable for async loops: one call wakes all waiters. */

export interface Bell {
  ring(): void;
  /** Resolves at the next notification, or after the timeout. */
  wait(msMax: number): Promise<void>;
}

export function createBell(): Bell {
  const waiting = new Set<() => void>();
  return {
    ring: () => {
      for (const wake of waiting) wake();
    },
    wait: (msMax) =>
      new Promise((resolve) => {
        const wake = () => {
          clearTimeout(timer);
          waiting.delete(wake);
          resolve();
        };
        const timer = setTimeout(wake, msMax);
        waiting.add(wake);
      }),
  };
}
