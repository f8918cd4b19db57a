/**
 * Renders the sections of the load test's HTML report. Each section shows one run, or two runs side by side. The
 * criteria are the pass/fail requirements in regions/criteria.ts.
 */

import { describeCapacity } from '../capacity.ts';
import type { JudgedCriterion, LoadTestResult, Percentiles, RequestSummary, StepSummary, Verdict } from '../result.ts';
import { type Columns, type Content, type Html, html, matchRowsByKey, runName, table } from './html.ts';

type Runs = readonly LoadTestResult[];

const VERDICT_ICONS: Record<Verdict, string> = { pass: '✓', fail: '✕', invalid: '!', 'not-measurable': '–' };

const badge = (verdict: Verdict): Html =>
  html`<b class="badge ${verdict}"><span aria-hidden="true">${VERDICT_ICONS[verdict] ?? null}</span> ${verdict.replace('-', ' ')}</b>`;
const section = (title: string, content: readonly (Html | null)[], whenEmpty = ''): Html =>
  html`<section><h2>${title}</h2>${content.some(Boolean) ? content : html`<p class="note">${whenEmpty}</p>`}</section>\n`;
const sideBySide = (runs: Runs, content: (run: LoadTestResult) => Content): Html =>
  html`<div class="runs">${runs.map((run, i) => html`<div>${runs.length > 1 ? html`<p class="run">${runName(i)}</p>` : null}${content(run)}</div>`)}</div>`;
const percentileColumns = <Row>(getPercentiles: (row: Row) => Percentiles | null): Columns<Row> =>
  Object.fromEntries(
    (['p50', 'p95', 'p99', 'max'] as const).map((p) => [p, (row: Row) => getPercentiles(row)?.[p] ?? null]),
  );

/** The content of the page's `main` element. */
export function sections(runs: Runs): Html {
  return html`${sideBySide(runs, verdictBanner)}${[capacitySection, criteriaSection, plotsSection, requestsSection, errorsSection, cpuSection, networkSection, costSection, setupSection].map((renderSection) => renderSection(runs))}`;
}

function verdictBanner(run: LoadTestResult): Html {
  const facts = Object.entries({
    Target: run.target,
    Profile: run.profile,
    'Seeded accounts': run.seededAccounts,
    Started: run.startedAt.replace(/T(\d\d:\d\d).*Z$/, ' $1 UTC'),
    Commit: run.commit?.replace(/^([0-9a-f]{10})[0-9a-f]+/, '$1') ?? 'unknown',
  });
  // The headline has the verdict and its scale, so the summary need not repeat them.
  const summary = run.summary.replace(/^(pass|fail|invalid)( at scale [\d.]+)?: /, '');
  return html`<div class="verdict ${run.verdict}"><p class="headline">${badge(run.verdict)}${run.scale === 1 ? null : [' at scale ', run.scale]}</p><p>${summary}</p>
<dl>${facts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl></div>`;
}

function capacitySection(runs: Runs): Html | null {
  if (!runs.some(({ capacity }) => capacity)) return null;
  const answers = sideBySide(runs, ({ capacity }) => {
    const [answer = null, ...details] = capacity ? describeCapacity(capacity) : [];
    return html`<p><b>${answer}</b> ${details.join(' ')}</p>`;
  });
  const rows = runs.map(({ capacity }) => (capacity?.users ? capacity.limits : []));
  const limits = table(null, rows, {
    Limit: (row) => row.name,
    'Used, %': (row) => 100 * row.utilization,
    Users: (row) => row.users,
  });
  return section('Users', [answers, limits]);
}

function criteriaSection(runs: Runs): Html {
  const measurable = runs.flatMap((run) => run.criteria).filter(({ verdict }) => verdict !== 'not-measurable');
  const rows = (isMeasurable: boolean) =>
    runs.map((run) => run.criteria.filter((row) => measurable.some(({ id }) => id === row.id) === isMeasurable));
  const criterionLabel = (row: JudgedCriterion) => html`<span class="id">${row.id}.</span> ${row.name}`;
  const measuredTable = table('Measured in this test', rows(true), {
    Criterion: criterionLabel,
    Measured: (row) => row.measured,
    Target: (row) => row.target,
    Verdict: (row) => html`${badge(row.verdict)} <span class="note">${row.reason}</span>`,
  });
  const unmeasuredTable = table('Not measurable here', rows(false), {
    Criterion: criterionLabel,
    Target: (row) => row.target,
    Reason: (row) => (row.measured === null ? row.reason : `${row.reason} (measured: ${row.measured})`),
  });
  return section('Criteria', [
    html`<div class="criteria">${measuredTable}</div><div class="criteria quiet">${unmeasuredTable}</div>`,
  ]);
}

function plotsSection(runs: Runs): Html {
  const faultNote = ({ name, startsAt, endsAt }: LoadTestResult['faults'][number]) =>
    html`<p class="fault">Fault <b>${name}</b> from ${startsAt} s to ${endsAt === null ? 'the end' : [endsAt, ' s']}</p>`;
  const content = html`<noscript><p class="note">The plots need JavaScript. The tables have the totals of each step.</p></noscript>
<label id="selector" hidden>Requests <select><option>Overview</option></select></label>
${sideBySide(runs, (run) => html`<div class="plots"></div>${run.faults.map(faultNote)}`)}`;
  return section('Over time', runs.some((run) => run.timeline.at.length) ? [content] : [], 'No timeline was recorded.');
}

function requestsSection(runs: Runs): Html {
  const allSteps = runs.map((run) => run.steps);
  const describe = (step: StepSummary, run: number) =>
    html`<span class="note">${runs.length > 1 ? `${runName(run)}: ` : null}${step.seconds} s from ${step.startsAt} s${typeof step.hostBusyPercent === 'number' ? `, host ${step.hostBusyPercent} % busy` : null}
${step.invalidReason === null ? null : [badge('invalid'), ' ', step.invalidReason]}</span>`;
  const tables = matchRowsByKey(allSteps, (step) => step.name).map(([name, steps]) => {
    const caption = html`${name} ${steps.map((step, run) => step && describe(step, run))}`;
    const rows = steps.map((step) => step?.requests ?? []);
    const content = table(caption, rows, {
      Request: (row) => row.name,
      Count: (row) => row.count,
      'Per s': (row) => row.perSecond,
      Failed: (row) => row.failed,
      Wrong: (row) => row.wrong,
      ...percentileColumns((row: RequestSummary) => row.latency),
    });
    return content ?? html`<p>${caption} No request completed.</p>`;
  });
  const note = html`<p class="note">Latency of successful requests, in ms. Failed: 5xx, 429, 403, timeout or network error. Wrong: any other unexpected response.</p>`;
  return section('Requests by step', tables.length > 0 ? [note, ...tables] : [], 'No step ran.');
}

function errorsSection(runs: Runs): Html {
  const rows = runs.map((run) => run.errors);
  const content = table(null, rows, { Error: (row) => `${row.request}: ${row.error}`, Count: (row) => row.count });
  const timelines = runs.map((run, index) => {
    const errors = run.steps.flatMap((step) => step.errors?.map((error) => ({ ...error, step: step.name })) ?? []);
    return table(`${runs.length > 1 ? `${runName(index)}: ` : ''}The first errors of each step`, [errors], {
      'At, s': (row) => row.at.toFixed(3),
      Step: (row) => row.step,
      Error: (row) => `${row.request}: ${row.error}`,
      'Failed after, ms': (row) => row.ms ?? null,
      Count: (row) => row.count,
    });
  });
  const totals = content && html`<div class="errors">${content}</div>`;
  return section('Errors', [totals, ...timelines], 'No error was recorded.');
}

function cpuSection(runs: Runs): Html {
  const rows = runs.map((run) => run.cpu);
  const tooFew = html`<b class="badge fail">too few</b>`;
  const content = table('CPU used in this test, and CPU that one prod region needs to serve the full load', rows, {
    Role: (row) => row.role,
    'Cores used': (row) => row.cores,
    'Cores needed': (row) => row.needed?.cores ?? null,
    'Instances needed': ({ needed }) => needed && html`${needed.instances} × ${needed.instanceType}`,
    Configured: ({ needed: n }) =>
      n && html`${n.configuredMin} to ${n.configuredMax} ${n.instances > n.configuredMax ? tooFew : null}`,
  });
  return section('CPU by role', [content], 'CPU time was not measured on this target.');
}

function networkSection(runs: Runs): Html {
  const columns = {
    Samples: (row: { samples: number }) => row.samples,
    ...percentileColumns((row: Percentiles) => row),
  };
  const lags = runs.map((run) => run.replicationLag);
  const hops = runs.map((run) => (run.hop ? [run.hop] : []));
  const lag = table('Replication lag, in ms', lags, { Direction: (row) => `${row.from} → ${row.to}`, ...columns });
  const hop = table('Hop from webhead to keysigner, in ms', hops, { Via: (row) => row.via, ...columns });
  return section('Replication and load balancer', [lag, hop], 'Neither was measured on this target.');
}

function costSection(runs: Runs): Html {
  const rows = runs.map((run) => run.cost?.groups ?? []);
  const onePercent = Math.max(1, ...rows.flat().map((row) => row.dollarsAMonth)) / 100;
  const totals = sideBySide(runs, ({ cost }) => {
    if (cost === null) return html`<p class="note">The cost was not estimated.</p>`;
    const overBudget = cost.dollarsAMonth - cost.budgetDollarsAMonth;
    return html`<p><b class="total">$${cost.dollarsAMonth}</b> a month at ${cost.requestsPerSecond} requests a second:
<b>$${Math.abs(overBudget)} ${overBudget > 0 ? 'over' : 'under'}</b> the budget of $${cost.budgetDollarsAMonth}.</p>`;
  });
  const groups = table(null, rows, {
    Group: (row) => row.group,
    '$ a month': (row) => row.dollarsAMonth,
    'Relative size': (row) =>
      html`<svg class="bar" aria-hidden="true"><rect height="100%" rx="2" width="${row.dollarsAMonth / onePercent}%"/></svg>`,
  });
  return section('Estimated cost of prod', [totals, groups]);
}

function setupSection(runs: Runs): Html {
  const generators = runs.map((run) => run.generators);
  const instances = runs.map((run) => run.instances);
  const generatorTable = table('Generators', generators, {
    Name: (row) => row.name,
    CPU: (row) => row.cpu,
    'scrypt, ms': (row) => row.scryptMs,
    'RSA signatures per s': (row) => row.rsaSignaturesPerSecond,
  });
  const instanceTable = table('Target', instances, {
    Role: (row) => row.role,
    Instances: (row) => [row.count, ' × ', row.type],
  });
  return section('Test setup', [generatorTable, instanceTable], 'No generator or instance was recorded.');
}
