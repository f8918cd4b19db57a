/** Counts a generator's scenarios and requests, and records their durations, by the slice in which they were due. */

import { createHistogram, encodeHistogram, recordMs } from './histograms.ts';
import type { SliceLine } from './plan.ts';

/** Error texts come from the target. Further ones of a slice are counted as "other". */
const ERROR_TEXTS_MAX = 20;
const ERROR_CHARACTERS_MAX = 120;

export interface RequestError {
  /** `wrong`: the response was incorrect. `failed`: it was unavailable, overloaded or too slow. */
  readonly kind: 'failed' | 'wrong';
  readonly text: string;
}

export type Recorder = ReturnType<typeof createRecorder>;

/** `at` is always in ms since the start of the run. */
export function createRecorder(sliceSeconds: number) {
  const slices = new Map<number, ReturnType<typeof createSlice>>();
  const sliceAt = (at: number) => getOrAdd(slices, Math.max(0, Math.floor(at / 1000 / sliceSeconds)), createSlice);
  const requestAt = (at: number, name: string) =>
    getOrAdd(sliceAt(at).requests, name, () => ({ ok: 0, failed: 0, wrong: 0, latency: createHistogram() }));
  return {
    started: (at: number, lateMs: number): void => {
      const slice = sliceAt(at);
      slice.counts.due += 1;
      recordMs(slice.lateness, lateMs);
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
      const request = requestAt(at, name);
      request.ok += 1;
      recordMs(request.latency, ms);
    },
    failed: (at: number, request: string, { kind, text }: RequestError): void => {
      requestAt(at, request)[kind] += 1;
      const { errors } = sliceAt(at);
      const short = text.slice(0, ERROR_CHARACTERS_MAX);
      const error = errors.size < ERROR_TEXTS_MAX || errors.has(`${request} ${short}`) ? short : 'other';
      getOrAdd(errors, `${request} ${error}`, () => ({ request, error, count: 0 })).count += 1;
    },
    hop: (at: number, ms: number): void => recordMs(sliceAt(at).hop, ms),
    /** Returns what was recorded since the last call, and forgets it. */
    take: (): readonly SliceLine[] => {
      const lines = [...slices].map(
        ([index, { counts, lateness, hop, requests, errors }]): SliceLine => ({
          type: 'slice',
          index,
          ...counts,
          lateness: encodeHistogram(lateness),
          hop: encodeHistogram(hop),
          requests: [...requests].map(([name, one]) => ({ name, ...one, latency: encodeHistogram(one.latency) })),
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
    counts: { due: 0, completed: 0, dropped: 0 },
    lateness: createHistogram(),
    hop: createHistogram(),
    requests: new Map<
      string,
      { ok: number; failed: number; wrong: number; latency: ReturnType<typeof createHistogram> }
    >(),
    errors: new Map<string, { request: string; error: string; count: number }>(),
  };
}

export function getOrAdd<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  if (!map.has(key)) map.set(key, create());
  return map.get(key) as Value;
}
