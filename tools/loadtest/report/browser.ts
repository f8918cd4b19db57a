/**
 * The browser script of the load test's HTML report. It plots each run's rate, latency and errors with uPlot. Runs
 * share their axis scales, and the cursor is synchronized across all plots.
 */

import uPlot from 'uplot';
import type { LoadTestResult, Series } from '../result.ts';

type Run = Pick<LoadTestResult, 'timeline' | 'steps' | 'faults'>;
type Line = readonly [label: string, values: Series | undefined, color: string | undefined, dash?: number[]];
type Chart = readonly [title: string, ...lines: Line[]];

// Canvas colors are legible on both the light and the dark background.
const BLUE = '#3b82f6';
const GRAY = '#7b8491';
const RED = '#e5484d';
const COLORS = [BLUE, '#d97706', '#0d9f8f', '#a862ea', '#db5a9b', '#7c9a1e'];
const TICK_SECONDS = [1, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 86_400];
const LOG_AXIS_TICKS = [1, 10, 100, 1000, 10_000, 100_000];
const AXIS = { stroke: GRAY, font: '12px system-ui', ticks: { show: false }, grid: { stroke: `${GRAY}26`, width: 1 } };

const runs: readonly Run[] = JSON.parse(document.getElementById('runs')?.textContent ?? '[]');
const requests = runs.flatMap((run) => run.timeline.requests);
const sum = (values: Series) => values.reduce<number>((total, value) => total + (value ?? 0), 0);
const axisMax = (values: Series) => values.reduce<number>((max, value) => Math.max(max, value ?? 0), 0) || 1;
const endSeconds = axisMax(
  runs.flatMap((run) => [...run.timeline.at, ...run.steps.map((step) => step.startsAt + step.seconds)]),
);
const requestsRankedBy = (metric: 'perSecond' | 'p50') => requests.toSorted((a, b) => sum(b[metric]) - sum(a[metric]));
const namesRankedBy = (metric: 'perSecond' | 'p50') => [...new Set(requestsRankedBy(metric).map(({ name }) => name))];
/** The overview plots the four most frequent and the two slowest requests. */
const overviewNames = [...new Set([...namesRankedBy('perSecond').slice(0, 4), ...namesRankedBy('p50').slice(0, 2)])];
const format = (value: number | null) => value?.toLocaleString('en-US', { maximumSignificantDigits: 4 }) ?? '';
const formatTime = (seconds: number) =>
  `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, '0')}`;
let plots: uPlot[] = [];

/** Returns the rate, latency and error charts for the selected request, or the overview charts if none is selected. */
function buildCharts({ timeline }: Run, selected?: string): Chart[] {
  const findSeries = (name: string) => timeline.requests.find((series) => series.name === name);
  if (selected !== undefined) {
    const percentiles = (['p50', 'p95', 'p99'] as const).map((p, i): Line => [p, findSeries(selected)?.[p], COLORS[i]]);
    return [
      ['Requests per second', [selected, findSeries(selected)?.perSecond, BLUE]],
      ['Latency, ms (log scale)', ...percentiles],
      ['Errors per second', [selected, findSeries(selected)?.errorsPerSecond, RED]],
    ];
  }
  const errors = timeline.at.map((_, i) => sum(timeline.requests.map((series) => series.errorsPerSecond[i] ?? null)));
  const latencies = overviewNames.map((name, i): Line => [name, findSeries(name)?.p99, COLORS[i]]);
  const lateness: Line = ['generator lateness', timeline.latenessP99, GRAY, [2, 3]];
  const scheduled: Line = ['due', timeline.duePerSecond, GRAY, [5, 4]];
  return [
    ['Scenarios per second', ['completed', timeline.completedPerSecond, BLUE], scheduled],
    ['p99 of the busiest and slowest requests, ms (log scale)', ...latencies, lateness],
    ['Errors per second', ['all requests', errors, RED]],
  ];
}

/** Draws a labeled gray line at the start of each load step, and a labeled red band for each injected fault. */
function drawMarks(plot: uPlot, { steps, faults }: Run): void {
  const { ctx, bbox } = plot;
  const pixelRatio = uPlot.pxRatio;
  const mark = (name: string, from: number, to: number, color: string, top: number) => {
    const [left = 0, right = 0] = [from, Math.min(to, endSeconds)].map((at) => plot.valToPos(at, 'x', true));
    const height = bbox.top + bbox.height - top;
    const textWidth = ctx.measureText(name).width + 5 * pixelRatio;
    Object.assign(ctx, { fillStyle: color, globalAlpha: 0.1 });
    if (color === RED) ctx.fillRect(left, top, right - left, height);
    ctx.globalAlpha = 0.5;
    ctx.fillRect(left, top, pixelRatio, height);
    ctx.globalAlpha = 1;
    if (color === GRAY && textWidth > right - left) return;
    ctx.fillText(name, Math.min(left + 5 * pixelRatio, ctx.canvas.width - textWidth), top + 2 * pixelRatio);
  };
  ctx.save();
  Object.assign(ctx, { font: `${12 * pixelRatio}px system-ui`, textAlign: 'left', textBaseline: 'top' });
  for (const { name, startsAt, seconds } of steps) mark(name, startsAt, startsAt + seconds, GRAY, 0);
  for (const [i, fault] of faults.entries())
    mark(fault.name, fault.startsAt, fault.endsAt ?? endSeconds, RED, 16 * pixelRatio * (1 + (i % 2)));
  ctx.restore();
}

function drawPlot(container: HTMLElement, run: Run, [title, ...lines]: Chart, max: number, isLog: boolean): uPlot {
  // A log scale has no zero, so it starts at 0.5 ms.
  const logScale: uPlot.Scale = { distr: 3, clamp: 0.5, range: [0.5, Math.max(10, max * 1.2)] };
  const logAxis: uPlot.Axis = {
    splits: LOG_AXIS_TICKS.filter((ms) => ms <= Math.max(10, max)),
    filter: (_, splits) => splits,
  };
  // Draw stepped lines, because each value covers a whole interval. A sloped line would start to rise an interval
  // early, so errors would appear before the fault that caused them.
  const paths = uPlot.paths.stepped?.({ align: 1, alignGaps: 1 });
  const series = lines.map(([label, , stroke, dash]): uPlot.Series => {
    return { label, stroke, dash, paths, points: { show: false }, width: 1.75, value: (_, value) => format(value) };
  });
  const options: uPlot.Options = {
    title,
    width: container.clientWidth,
    height: isLog ? 240 : 160,
    padding: [34, 24, 0, 0],
    cursor: { y: false, sync: { key: 'report' }, drag: { x: false, y: false } },
    scales: { x: { time: false, range: [0, endSeconds] }, y: isLog ? logScale : { range: [0, max * 1.1] } },
    axes: [
      { ...AXIS, size: 28, gap: 8, space: 70, incrs: TICK_SECONDS, values: (_, ticks) => ticks.map(formatTime) },
      { ...AXIS, size: 54, space: 22, values: (_, ticks) => ticks.map(format), ...(isLog && logAxis) },
    ],
    series: [{ label: 'time', value: (_, at) => (at === null ? '' : formatTime(at)) }, ...series],
    hooks: { drawAxes: [(plot) => drawMarks(plot, run)] },
  };
  const { at } = run.timeline;
  // Append a point at the end of the last interval, so that the interval is drawn.
  const times = at.length === 0 ? [] : [...at, (at.at(-1) ?? 0) + (at[1] ?? endSeconds) - (at[0] ?? 0)];
  const data = lines.map(([, values]) => times.map((_, i) => values?.[Math.min(i, at.length - 1)] ?? null));
  return new uPlot(options, [times, ...data], container);
}

function draw(selected?: string): void {
  for (const plot of plots) plot.destroy();
  const charts = runs.map((run) => buildCharts(run, selected));
  const valuesOf = ([, ...lines]: Chart = ['']) => lines.flatMap(([, values]) => values ?? []);
  const sharedAxisMax = (row: number) => axisMax(charts.flatMap((rows) => valuesOf(rows[row])));
  plots = runs.flatMap((run, i) => {
    const container = document.querySelectorAll<HTMLElement>('.plots').item(i);
    return charts[i]?.map((chart, row) => drawPlot(container, run, chart, sharedAxisMax(row), row === 1)) ?? [];
  });
}

const select = document.querySelector('select');
if (select !== null) {
  for (const name of namesRankedBy('perSecond').sort()) select.add(new Option(name, name));
  select.addEventListener('change', () => draw(select.selectedIndex === 0 ? undefined : select.value));
  select.parentElement?.removeAttribute('hidden');
  addEventListener('resize', () => {
    for (const plot of plots) plot.setSize({ width: plot.root.parentElement?.clientWidth ?? 0, height: plot.height });
  });
  draw();
}
