/** Runs one benchmark and formats its result for `--json` and for the terminal. */

import { explain } from '../../app/platform/text/explain.ts';
import { type Benchmark, type BenchResult, isInconclusive, medianInterval } from './benchmark.ts';
import { type WorkbenchOptions, withWorkbench } from './workbench.ts';

/** The terminal output omits processes that use less CPU time per request than this. */
const MIN_CPU_MS = 0.005;

/** A benchmark's result, as `--json` writes it. */
export interface BenchmarkReport {
  readonly name: string;
  /** All measurements are `null` if the benchmark failed. */
  readonly value: number | null;
  readonly unit: string | null;
  /** The baseline that `value` is compared with. */
  readonly limit: number | null;
  readonly ratio: number | null;
  /** The target for `ratio`, or `null` if the benchmark has none. */
  readonly bar: number | null;
  /** `null` without a target, and in a smoke test (`--brief`), which does not check targets. */
  readonly pass: boolean | null;
  /** The ratio of each round. Missing if the benchmark measures once. */
  readonly ratios?: readonly number[];
  /** Whether the 90 % interval of `ratio` includes the target, so that `pass` may differ in the next run. */
  readonly inconclusive?: boolean;
  readonly details: readonly string[];
  /** CPU time per request in ms, by process. */
  readonly processorMs?: BenchResult['cpuMsPerRequest'];
  /** Why the benchmark failed. */
  readonly error?: string;
}

export async function runBenchmark(benchmark: Benchmark, options: WorkbenchOptions): Promise<BenchmarkReport> {
  const { name, targetRatio } = benchmark;
  const bar = targetRatio ?? null;
  try {
    const measured = await withWorkbench({ ...options, targetRatio }, benchmark.run);
    const { value, unit, baseline, ratio, ratios, details = [], cpuMsPerRequest } = measured;
    if (!Number.isFinite(ratio)) throw new Error(`a ratio must be a number, got ${value} / ${baseline}`);
    const result = {
      value,
      unit,
      limit: baseline,
      ratio,
      bar,
      pass: options.isBrief ? null : meetsTarget(benchmark, ratio),
      details,
      ...(ratios && { ratios, inconclusive: bar !== null && isInconclusive(ratios, bar) }),
    };
    return { name, ...result, ...(cpuMsPerRequest === undefined ? {} : { processorMs: cpuMsPerRequest }) };
  } catch (error) {
    const noMeasurements = { value: null, unit: null, limit: null, ratio: null };
    return { name, ...noMeasurements, bar, pass: false, details: [], error: explain(error) };
  }
}

function meetsTarget({ targetRatio, lowerIsBetter = false }: Benchmark, ratio: number): boolean | null {
  if (targetRatio === undefined) return null;
  return lowerIsBetter ? ratio <= targetRatio : ratio >= targetRatio;
}

/** Formats a result as one line, followed by its details. */
export function formatResult(
  { lowerIsBetter = false }: Benchmark,
  report: BenchmarkReport,
  nameWidth: number,
): readonly string[] {
  const {
    value,
    unit,
    limit: baseline,
    ratio,
    bar: targetRatio,
    pass,
    details,
    processorMs: cpuMsPerRequest = {},
    error,
  } = report;
  const name = report.name.padEnd(nameWidth);
  if (error !== undefined) return [`${name} FAILED: ${error.replaceAll('\n', '\n  ')}`];
  const measurement = [name, value?.toFixed(1).padStart(9), unit?.padEnd(15)].join(' ');
  const comparison = [`baseline ${baseline?.toFixed(1)}`.padEnd(18), `ratio ${ratio?.toFixed(2)}`].join(' ');
  const outcome = report.inconclusive ? 'INCONCLUSIVE' : pass ? 'pass' : 'MISSED';
  const verdict = pass === null ? 'not checked' : outcome;
  const target = `target ${lowerIsBetter ? '<=' : '>='} ${targetRatio}`;
  const interval = medianInterval(report.ratios ?? [])?.map((bound) => bound.toFixed(2));
  const processes = Object.entries(cpuMsPerRequest)
    .filter(([, ms]) => ms >= MIN_CPU_MS)
    .map(([process, ms]) => `${process} ${ms.toFixed(2)} ms`);
  return [
    targetRatio === null ? `${measurement} no target` : `${measurement} ${comparison}  ${target}  ${verdict}`,
    ...(interval ? [`  90 % interval: ${interval.join(' to ')}, over ${report.ratios?.length} rounds`] : []),
    ...details.map((line) => `  ${line}`),
    ...(processes.length === 0 ? [] : [`  CPU time per request: ${processes.join(', ')}`]),
  ];
}
