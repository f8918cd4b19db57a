/** Serializes tasks that share a key. Tasks with different keys run concurrently. */

/** Runs `work` after all earlier tasks with the same key have resolved or rejected. */
type RunSerially = <Result>(key: string, work: () => Promise<Result>) => Promise<Result>;

export function createSerialRunner(): RunSerially {
  /** For each key, a promise that resolves when its last task settles. */
  const tails = new Map<string, Promise<void>>();
  return (key, work) => {
    const result = (tails.get(key) ?? Promise.resolve()).then(work);
    const tail = result.then(
      () => undefined,
      () => undefined,
    );
    tails.set(key, tail);
    void tail.then(() => tails.get(key) === tail && tails.delete(key));
    return result;
  };
}
