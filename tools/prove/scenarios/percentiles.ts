/** Percentiles of measurements. */

interface Percentiles {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
  readonly count: number;
}

/** Uses the nearest-rank method. Percentiles of an empty list are NaN. */
export function computePercentiles(values: readonly number[]): Percentiles {
  const sorted = [...values].sort((left, right) => left - right);
  const quantile = (share: number) => sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN;
  return { p50: quantile(0.5), p99: quantile(0.99), p999: quantile(0.999), max: quantile(1), count: sorted.length };
}

/** Formats percentiles for display. */
export function formatPercentiles({ p50, p99, p999, max, count }: Percentiles): string {
  const [p50Text, p99Text, p999Text, maxText] = [p50, p99, p999, max].map((ms) => ms.toFixed(1));
  return `p50 ${p50Text}, p99 ${p99Text}, p99.9 ${p999Text}, max ${maxText} ms over ${count} samples`;
}
