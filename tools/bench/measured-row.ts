/** Runs one benchmark and formats its result for `--json` and for the terminal. */

import { explain } from '../../app/cli/explain.ts';
import type { BenchResult, BenchRow } from './bench-row.ts';
import { onWorkbench, type WorkbenchOptions } from './workbench.ts';

/** The terminal output omits processes that use less CPU time per request than this. */
const MIN_CPU_MS = 0.005;

/** A benchmark's result, as `--json` writes it. */
export interface MeasuredRow {
  readonly name: string;
  /** All measurements are `null` if the benchmark failed. */
  readonly value: number | null;
  readonly unit: string | null;
  /** The baseline that `value` is compared with. */
  readonly limit: number | null;
  readonly ratio: number | null;
  /** The target for `ratio`. */
  readonly bar: number;
  /** `null` in a smoke test (`--brief`), which does not check targets. */
  readonly pass: boolean | null;
  readonly details: readonly string[];
  /** CPU time per request in ms, by process. */
  readonly processorMs?: BenchResult['cpuMsPerRequest'];
  /** Why the benchmark failed. */
  readonly error?: string;
}

export async function measureRow(row: BenchRow, options: WorkbenchOptions): Promise<MeasuredRow> {
  const { name, targetRatio: bar, lowerIsBetter = false } = row;
  try {
    const {
      value,
      unit,
      baseline: limit,
      ratio,
      details = [],
      cpuMsPerRequest: processorMs,
    } = await onWorkbench(options, row.run);
    if (!Number.isFinite(ratio)) throw new Error(`a ratio must be a number, got ${value} / ${limit}`);
    const pass = lowerIsBetter ? ratio <= bar : ratio >= bar;
    const result = { value, unit, limit, ratio, bar, pass: options.isBrief ? null : pass, details };
    return { name, ...result, ...(processorMs === undefined ? {} : { processorMs }) };
  } catch (error) {
    const none = { value: null, unit: null, limit: null, ratio: null };
    return { name, ...none, bar, pass: false, details: [], error: explain(error) };
  }
}

/** Formats a result as one line, followed by its details. */
export function formatResult(
  { lowerIsBetter = false }: BenchRow,
  measured: MeasuredRow,
  nameWidth: number,
): readonly string[] {
  const { value, unit, limit, ratio, bar, pass, details, processorMs = {}, error } = measured;
  const name = measured.name.padEnd(nameWidth);
  if (error !== undefined) return [`${name} FAILED: ${error.replaceAll('\n', '\n  ')}`];
  const columns = [
    name,
    value?.toFixed(1).padStart(9),
    unit?.padEnd(15),
    `baseline ${limit?.toFixed(1)}`.padEnd(18),
    `ratio ${ratio?.toFixed(2)}`,
  ];
  const judgement = pass === null ? 'not checked' : pass ? 'pass' : 'MISSED';
  const processes = Object.entries(processorMs)
    .filter(([, ms]) => ms >= MIN_CPU_MS)
    .map(([process, ms]) => `${process} ${ms.toFixed(2)} ms`);
  return [
    `${columns.join(' ')}  target ${lowerIsBetter ? '<=' : '>='} ${bar}  ${judgement}`,
    ...details.map((line) => `  ${line}`),
    ...(processes.length === 0 ? [] : [`  CPU time per request: ${processes.join(', ')}`]),
  ];
}
