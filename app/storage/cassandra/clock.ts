/** Generates monotonically increasing write timestamps, in microseconds. */

interface MicrosecondClockOptions {
  /** Returns integer epoch milliseconds. */
  readonly now: () => number;
  /** Returns a number in [0, 1). @default Math.random */
  readonly random?: () => number;
}

const MICROSECONDS_PER_MS = 1000;

/**
 * @returns a generator whose timestamps increase and are greater than `after`. Passing `after` does not advance the
 * generator itself; otherwise one host with a fast clock would push all others into the future. The sub-millisecond
 * digits are random, because Cassandra mixes the cells of two writes that have the same timestamp.
 */
export function createMicrosecondClock({
  now,
  random = Math.random,
}: MicrosecondClockOptions): (after?: number) => number {
  let last = 0;
  return (after = 0) => {
    const jitter = Math.floor(random() * MICROSECONDS_PER_MS);
    last = Math.max(now() * MICROSECONDS_PER_MS + jitter, last + 1);
    return Math.max(last, after + 1 + jitter);
  };
}
