/** HDR histograms of durations. Generators send them encoded, and the command adds them: percentiles cannot be averaged. */

import { build, decodeFromCompressedBase64, encodeIntoCompressedBase64, type Histogram } from 'hdr-histogram-js';

export type { Histogram };

/** Durations are kept in units of 10 µs, to 1 %. */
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

export function addEncoded(sum: Histogram, encoded: string | undefined): void {
  if (encoded !== undefined) sum.add(decodeFromCompressedBase64(encoded));
}
