/**
 * HDR histograms of durations for the load test. Percentiles cannot be averaged, so each generator sends encoded
 * histograms and the load test command merges them.
 */

import { build, decodeFromCompressedBase64, encodeIntoCompressedBase64, type Histogram } from 'hdr-histogram-js';

export type { Histogram };

/** Durations are stored in units of 10 µs, with a precision of 1 %. */
const UNITS_PER_MS = 100;

export function createHistogram(): Histogram {
  return build({ numberOfSignificantValueDigits: 2, autoResize: true });
}

export function recordMs(histogram: Histogram, ms: number): void {
  histogram.recordValue(Math.max(0, Math.round(ms * UNITS_PER_MS)));
}

export function percentileMs(histogram: Histogram, percentile: number): number {
  return histogram.getValueAtPercentile(percentile) / UNITS_PER_MS;
}

/** @returns undefined for an empty histogram */
export function encodeHistogram(histogram: Histogram): string | undefined {
  return histogram.totalCount === 0 ? undefined : encodeIntoCompressedBase64(histogram);
}

export function mergeEncodedHistogram(merged: Histogram, encoded: string | undefined): void {
  if (encoded !== undefined) merged.add(decodeFromCompressedBase64(encoded));
}
