/** Serializes tasks that share a key. Tasks with different keys run concurrently. */

/** Runs `work` after all earlier tasks with the same key have resolved or rejected. */
type RunSerially = <Result>(key: string, work: () => Promise<Result>) => Promise<Result>;

export function createSerialRunner(): RunSerially {
  /** For each key, a promise that resolves when its last task settles. */
  const ends = new Map<string, Promise<void>>();
  return (key, work) => {
    const done = (ends.get(key) ?? Promise.resolve()).then(work);
    const end = done.then(
      () => undefined,
      () => undefined,
    );
    ends.set(key, end);
    void end.then(() => ends.get(key) === end && ends.delete(key));
    return done;
  };
}
