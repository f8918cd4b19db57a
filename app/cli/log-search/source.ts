/** The interface of a searchable log source: local files, or an environment's OpenSearch domain. */

import type { Criteria } from './criteria.ts';
import type { Line } from './line.ts';

export interface FoundLines {
  /** Sorted by time, newest last. */
  readonly lines: readonly Line[];
  /** The total number of matches. */
  readonly total: number;
}

/** The number of lines with one value of a field. */
export interface ValueCount {
  readonly value: string;
  readonly lines: number;
}

export interface LineSource {
  /** Returns the newest `linesMax` matching lines. */
  find(criteria: Criteria, linesMax: number): Promise<FoundLines>;
  /** Counts lines by a field's value, most frequent first. Lines without the field are ignored. */
  count(
    criteria: Criteria,
    options: { readonly field: string; readonly valuesMax: number },
  ): Promise<readonly ValueCount[]>;
  /** @returns the time of the newest line with these field values, in ms since the epoch, regardless of its age */
  newestAt(values: Criteria['values']): Promise<number | undefined>;
  /** Yields each matching line once, starting at `criteria.since`, until `signal` aborts. */
  follow(criteria: Criteria, signal: AbortSignal): AsyncIterable<readonly Line[]>;
  close(): Promise<void>;
}

export function byTime(a: Line, b: Line): number {
  return a.writtenAt - b.writtenAt;
}
