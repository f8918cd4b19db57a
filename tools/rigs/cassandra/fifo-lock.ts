/** A FIFO lock that gives tests exclusive use of the cluster. */

/**
 * @param afterEach resets the cluster each time the lock is released, before the next holder gets it.
 * @returns a function that acquires the lock and resolves to its release function.
 */
export function createFifoLock(afterEach: () => Promise<void>): () => Promise<() => void> {
  let queueTail: Promise<void> = Promise.resolve();
  return async () => {
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    const previousHolders = queueTail;
    queueTail = previousHolders.then(() => released).then(afterEach);
    await previousHolders;
    return release;
  };
}
