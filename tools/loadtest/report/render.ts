/** Renders load test results as one self-contained HTML page. */

import '../../../cli/release/esbuild-without-thread.ts';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { LoadTestResult } from '../result.ts';
import { html } from './html.ts';
import { sections } from './sections.ts';

// Jest runs this file as CommonJS, where import.meta is empty.
const SCRIPT = join(import.meta.dirname ?? __dirname, 'browser.ts');

const STYLE = `
:root { color-scheme: light dark; --page: #fff; --text: #1b2129; --muted: #5b6572; --line: #e2e6eb; --pass: #14713a; --fail: #b9232b; --invalid: #875400 }
@media screen and (prefers-color-scheme: dark) { :root { --page: #12161c; --text: #e4e8ee; --muted: #9ba5b2; --line: #2a313b; --pass: #5cd187; --fail: #ff8f8f; --invalid: #edb949 } }
body { max-width: 76rem; margin: 0 auto; padding: 1.5rem clamp(1rem, 4vw, 2.5rem) 4rem; font: 14px/1.45 system-ui, sans-serif; color: var(--text); background: var(--page); overflow-wrap: break-word }
h1, .run { margin: 0 0 .6rem; font-size: .8rem; font-weight: 600; letter-spacing: .06em; text-transform: uppercase; color: var(--muted) }
h2 { margin: 2.2rem 0 .4rem; font-size: 1.2rem; break-after: avoid }
.pass { --tone: var(--pass) } .fail { --tone: var(--fail) } .invalid { --tone: var(--invalid) } .not-measurable { --tone: var(--muted) }
.runs { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(26rem, 100%), 1fr)); gap: 1.5rem } .runs > div { min-width: 0; display: flex; flex-direction: column }
.verdict { flex: 1; padding: 1.1rem 1.4rem; border-left: 5px solid var(--tone); border-radius: 6px; background: color-mix(in srgb, var(--tone) 7%, var(--page)) }
.verdict p { margin: .1rem 0 .9rem; font-size: 1.1rem } .verdict .headline { margin: 0; font-size: 1.8rem; color: var(--tone) } .verdict .badge { padding: 0; font-size: inherit; background: none; text-transform: capitalize }
dl { display: flex; flex-wrap: wrap; gap: .5rem 2.2rem; margin: 0; overflow-wrap: anywhere } dt { font-size: 12px; color: var(--muted) } dd { margin: 0 }
.badge { padding: .1rem .5rem; border-radius: 1rem; font-size: 12px; white-space: nowrap; color: var(--tone); background: color-mix(in srgb, var(--tone) 11%, var(--page)) }
.note, .none, .quiet { font-weight: 400; color: var(--muted) } .total { font-size: 1.5rem } caption .note { margin-left: .6rem }
.scroll { overflow-x: auto; margin-bottom: 1rem } .scroll table { width: 100%; border-collapse: collapse; font-size: 13px; font-variant-numeric: tabular-nums }
caption { padding: .4rem 0; font-weight: 600; text-align: left } .scroll tr { break-inside: avoid } .scroll tbody tr { border-top: 1px solid var(--line) }
.scroll :is(th, td) { padding: .35rem .6rem; font-weight: 400; text-align: left; vertical-align: baseline } .scroll tr > :first-child { padding-left: 0; width: 22%; min-width: 9rem }
.scroll thead th { font-size: 12px; color: var(--muted) } .scroll .number { text-align: right } .number { width: 9%; white-space: nowrap } .compared .number { width: auto } .scroll .number + :not(.number, .first) { padding-left: 2rem } .scroll .run { font-weight: 600 }
.compared :where(.scroll) tr > :first-child { width: 16% } .compared .first { border-left: 1px solid var(--line) } .change { display: block; font-size: 11px; font-weight: 600 } .criteria .differs, td:has(.change) { background: #3b82f614 } .compared .criteria .note { display: block }
.id { display: inline-block; min-width: 1.6em; font-weight: 400; color: var(--muted) } .errors .scroll tr > :first-child { width: 80% }
.criteria table { table-layout: fixed } .criteria tr:has(.fail) th { font-weight: 600 } .quiet table { font-size: 12px } .quiet :is(th, td) { padding-block: .2rem }
.bar { width: 100%; min-width: 6rem; height: .65rem; fill: #3b82f6 } td:has(.bar) { width: 60% } .compared td:has(.bar) { width: 28% }
#selector:not([hidden]) { display: block; margin: -2.1rem 0 .7rem auto; width: fit-content; color: var(--muted) } select { max-width: 9rem; padding: .2rem; font: inherit }
.uplot { margin-bottom: .9rem; font-family: inherit; break-inside: avoid } .u-title { margin-bottom: .3rem; font-size: 13px; font-weight: 600; text-align: left }
.u-legend { margin: 0 0 0 46px; font-size: 12px; text-align: left } .u-legend th { font-weight: 400; overflow-wrap: anywhere } .u-inline.u-live th::after { content: none } .u-inline tr { margin: 0 }
.u-legend .u-marker { height: 0; border-width: 2px 0 0 !important } .u-series:first-child .u-marker { display: none } .u-value { min-width: 2.9em; padding-inline: 0; font-weight: 600 } .u-series > * { padding-block: 0 }
.fault { margin: 0 0 .3rem; padding-left: .6rem; border-left: 3px solid #e5484d; font-size: 13px }
@media screen and (max-width: 40rem) { .criteria :is(th, td) { width: auto !important } .criteria thead { display: none } .criteria :is(table, caption, tbody, tr) { display: block } .criteria tr { padding: .5rem 0 } .criteria .scroll tr > * { display: block; padding: .1rem 0; border: 0 } .criteria tbody th { font-weight: 600 } .criteria td::before { content: attr(data-label) ": "; color: var(--muted) } }
@media print { body { padding: 0 } .scroll { overflow: visible } .compared .scroll { zoom: .65 } #selector, .u-over, .u-under, .u-axis { display: none !important } .uplot, .u-wrap, .uplot canvas { width: 100% !important; height: auto !important } }
`;

/**
 * Renders one run, or two runs side by side. The page works offline, and its Content Security Policy blocks all network
 * access.
 */
export function renderReport(results: readonly LoadTestResult[]): string {
  if (results.length < 1 || results.length > 2)
    throw new RangeError(`a report shows 1 or 2 results, but got ${results.length}`);
  const readUplotFile = (name: string) => readFileSync(createRequire(SCRIPT).resolve(`uplot/${name}`), 'utf8');
  const banner = { js: `/*! uPlot\n${readUplotFile('LICENSE')}*/` };
  const { outputFiles } = buildSync({ entryPoints: [SCRIPT], bundle: true, minify: true, write: false, banner });
  const script = outputFiles.map(({ text }) => text).join('');
  const style = readUplotFile('dist/uPlot.min.css') + STYLE;
  const cspHash = (text: string) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
  // Escape "<", so that no string in the data can close the script element or open an HTML comment.
  const data = JSON.stringify(results.map(({ timeline, steps, faults }) => ({ timeline, steps, faults }))).replaceAll(
    '<',
    '\\u003c',
  );
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src ${cspHash(script)}; style-src ${cspHash(style)}; base-uri 'none'; form-action 'none'">
${html`<title>Load test: ${results.map(({ target, verdict }) => `${target}, ${verdict}`).join(' vs. ')}</title>`.markup}<style>${style}</style></head>
<body><main${results.length > 1 ? ' class="compared"' : ''}><h1>Load test report</h1>${sections(results).markup}</main>
<script type="application/json" id="runs">${data}</script><script>${script}</script></body></html>\n`;
}
