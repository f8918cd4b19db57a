/** Percentiles of measurements. */

interface Percentiles {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
  readonly count: number;
}

/** Uses the nearest-rank method. Percentiles of an empty list are NaN. */
export function percentilesOf(values: readonly number[]): Percentiles {
  const sorted = [...values].sort((left, right) => left - right);
  const at = (share: number) => sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN;
  return { p50: at(0.5), p99: at(0.99), p999: at(0.999), max: at(1), count: sorted.length };
}

/** Formats percentiles for display. */
export function percentilesText({ p50, p99, p999, max, count }: Percentiles): string {
  const [half, most, nearly, all] = [p50, p99, p999, max].map((ms) => ms.toFixed(1));
  return `p50 ${half}, p99 ${most}, p99.9 ${nearly}, max ${all} ms over ${count} samples`;
}
