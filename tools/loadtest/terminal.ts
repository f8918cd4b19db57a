/** Formats a load test result for the terminal. The measurements come first, so that the verdict is the last line. */

import { escapeForTerminal } from '../../app/platform/terminal/terminal-text.ts';
import { describeCapacity } from './capacity.ts';
import type { LoadTestResult, StepSummary } from './result.ts';
import { formatNumber } from './verdict/evidence.ts';

const ERRORS_SHOWN = 10;
const FAULT_ERRORS_SHOWN = 40;

export function resultLines({
  startedAt,
  steps,
  errors,
  criteria,
  capacity,
  summary,
}: LoadTestResult): readonly string[] {
  const evaluated = criteria.filter(({ verdict }) => verdict !== 'not-measurable');
  const unmeasurable = criteria.filter((criterion) => !evaluated.includes(criterion));
  return [
    ...steps
      .filter(({ name, invalidReason }) => !name.startsWith('warm-up') || invalidReason !== null || hasFault(name))
      .flatMap((step) => stepLines(step, startedAt)),
    ...errors.slice(0, ERRORS_SHOWN).map(({ request, error, count }) => `${count} x ${request}: ${error}`),
    ...(errors.length > 0 ? [''] : []),
    'not measurable here:',
    ...unmeasurable.map(({ id, name, reason }) => `${String(id).padStart(4)} ${name}: ${reason}`),
    '',
    ...evaluated.flatMap(({ id, name, measured, target, verdict, reason }) => [
      `${String(id).padStart(4)} ${name}: ${verdict}${verdict === 'pass' && reason.startsWith('at scale') ? ' ' : reason && ': '}${reason}`,
      `       measured ${measured}`,
      `       target   ${target}`,
    ]),
    '',
    ...(capacity ? [...describeCapacity(capacity), ''] : []),
    summary,
  ].map(escapeForTerminal);
}

const hasFault = (stepName: string) => /, (during|after) /.test(stepName);

function stepLines(step: StepSummary, startedAt: string): readonly string[] {
  const { name, seconds, hostBusyPercent, invalidReason, requests, errors = [] } = step;
  const hostLoad = typeof hostBusyPercent === 'number' ? `, host ${hostBusyPercent} % busy` : '';
  // The time of day finds a failed request in the services' logs.
  const timeOfDay = (at: number) => new Date(Date.parse(startedAt) + 1000 * at).toISOString().slice(11);
  const faultErrors = hasFault(name) ? errors.slice(0, FAULT_ERRORS_SHOWN) : [];
  const formatRow = (label: string, cells: readonly string[]) =>
    `  ${label.padEnd(24)}${cells.map((cell) => cell.padStart(9)).join('')}`;
  return [
    `${name} (${seconds} s${hostLoad})${invalidReason === null ? '' : ` is INVALID: ${invalidReason}`}`,
    formatRow('request', ['count', 'per s', 'failed', 'wrong', 'p50 ms', 'p95 ms', 'p99 ms']),
    ...requests.map(({ name: request, count, perSecond, failed, wrong, latency }) => {
      const latencies = latency === null ? [] : [latency.p50, latency.p95, latency.p99];
      return formatRow(request, [count, perSecond, failed, wrong, ...latencies].map(formatNumber));
    }),
    ...faultErrors.map(
      ({ at, count, request, error, ms = '?' }) =>
        `  at ${at.toFixed(1)} s (${timeOfDay(at)}), after ${ms} ms: ${count} x ${request}: ${error}`,
    ),
    '',
  ];
}
