/** A FIFO lock that gives tests exclusive use of the cluster. */

/**
 * @param afterEach resets the cluster after each release, before the next holder gets it.
 * @returns a function that acquires the lock and resolves to its release function.
 */
export function createFifoLock(afterEach: () => Promise<void>): () => Promise<() => void> {
  let free: Promise<void> = Promise.resolve();
  return async () => {
    const { promise: ended, resolve: release } = Promise.withResolvers<void>();
    const before = free;
    free = before.then(() => ended).then(afterEach);
    await before;
    return release;
  };
}
