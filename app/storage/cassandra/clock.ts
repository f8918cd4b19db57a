/** Generates monotonically increasing write timestamps, in microseconds. */

interface MicrosecondClockOptions {
  /** Returns integer epoch milliseconds. */
  readonly now: () => number;
  /** Returns a number in [0, 1). @default Math.random */
  readonly random?: () => number;
}

const MICROSECONDS_PER_MS = 1000;

/**
 * Returns a function that generates increasing timestamps. To overwrite a row, pass the row's timestamp as `after`, and
 * the result will be greater. `after` affects only that call. Otherwise, one host with a fast clock would push the
 * timestamps of all other hosts into the future.
 * The sub-millisecond digits are random to avoid ties, because Cassandra mixes the cells of two writes that have the
 * same timestamp.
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
