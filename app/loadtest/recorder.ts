/**
 * Records a load generator's counts and latencies. Results are grouped into fixed time slices by scheduled start time.
 */

import { createHistogram, encodeHistogram, recordMs } from './histograms.ts';
import type { SliceError, SliceLine } from './plan.ts';

/**
 * The maximum number of distinct error messages per slice. The system under test controls the messages, so they need a
 * bound. Further messages are counted as "other".
 */
const ERROR_TEXTS_MAX = 20;
const ERROR_CHARACTERS_MAX = 120;

export interface RequestError {
  /** `wrong`: the response was incorrect. `failed`: the service was unavailable, overloaded or too slow. */
  readonly kind: 'failed' | 'wrong';
  readonly text: string;
}

export type Recorder = ReturnType<typeof createRecorder>;

/** Creates a recorder. In every method, `at` is the time in ms since the start of the run, and selects the slice. */
export function createRecorder(sliceSeconds: number) {
  const slices = new Map<number, ReturnType<typeof createSlice>>();
  const sliceAt = (at: number) =>
    slices.getOrInsertComputed(Math.max(0, Math.floor(at / 1000 / sliceSeconds)), createSlice);
  const requestStatsAt = (at: number, name: string) =>
    sliceAt(at).requests.getOrInsertComputed(name, () => ({ ok: 0, failed: 0, wrong: 0, latency: createHistogram() }));
  return {
    started: (at: number, startDelayMs: number): void => {
      const slice = sliceAt(at);
      slice.counts.due += 1;
      recordMs(slice.lateness, startDelayMs);
    },
    dropped: (at: number): void => {
      const { counts } = sliceAt(at);
      counts.due += 1;
      counts.dropped += 1;
    },
    completed: (at: number): void => {
      sliceAt(at).counts.completed += 1;
    },
    succeeded: (at: number, name: string, ms: number): void => {
      const request = requestStatsAt(at, name);
      request.ok += 1;
      recordMs(request.latency, ms);
    },
    failed: (at: number, request: string, { kind, text }: RequestError, ms = 0): void => {
      requestStatsAt(at, request)[kind] += 1;
      const { errors } = sliceAt(at);
      const truncated = text.slice(0, ERROR_CHARACTERS_MAX);
      const error = errors.size < ERROR_TEXTS_MAX || errors.has(`${request} ${truncated}`) ? truncated : 'other';
      const first = { request, error, count: 0, at: Math.round(at) / 1000, ms: Math.round(ms) };
      errors.getOrInsertComputed(`${request} ${error}`, () => first).count += 1;
    },
    // Records the hop latency between the public HTTP service and the signing service.
    hop: (at: number, ms: number): void => recordMs(sliceAt(at).hop, ms),
    /** Returns the results recorded since the last call, and clears them. */
    take: (): readonly SliceLine[] => {
      const lines = [...slices].map(
        ([index, { counts, lateness, hop, requests, errors }]): SliceLine => ({
          type: 'slice',
          index,
          ...counts,
          lateness: encodeHistogram(lateness),
          hop: encodeHistogram(hop),
          requests: [...requests].map(([name, stats]) => ({ name, ...stats, latency: encodeHistogram(stats.latency) })),
          errors: [...errors.values()],
        }),
      );
      slices.clear();
      return lines;
    },
  };
}

function createSlice() {
  return {
    // These count scenarios. `due` is the number that were scheduled, whether they were started or dropped.
    counts: { due: 0, completed: 0, dropped: 0 },
    lateness: createHistogram(),
    hop: createHistogram(),
    requests: new Map<
      string,
      { ok: number; failed: number; wrong: number; latency: ReturnType<typeof createHistogram> }
    >(),
    errors: new Map<string, SliceError & { count: number }>(),
  };
}
