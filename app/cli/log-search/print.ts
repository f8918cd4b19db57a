/** Prints log search results as formatted text or raw JSON. */

import type { Output } from '../../platform/terminal/output.ts';
import { escapeForTerminal } from '../../platform/terminal/terminal-text.ts';
import { formatLogLine, type Line, sanitizeForTerminal } from './line.ts';
import { type FindOptions, type LinesOptions, toSearchCriteria } from './options.ts';
import type { LineSource } from './source.ts';

/** The fields that identify a line's source. */
const ORIGIN_FIELDS = ['role', 'region', 'machine'];

export async function printSearchResults(source: LineSource, options: FindOptions, output: Output): Promise<void> {
  if (options.count !== undefined) return printCounts(source, { ...options, count: options.count }, output);
  const { lines, total } = await source.find(toSearchCriteria(options), options.max);
  printLines(lines, options, output);
  if (total === 0) output.error(await describeEmptyResult(source, options));
  else if (total > lines.length) {
    const since = new Date(options.since).toISOString();
    output.error(`showing the newest ${lines.length} of ${total} lines since ${since}: use --max for more`);
  }
}

/** Prints new lines until `signal` aborts. */
export async function printTail(
  source: LineSource,
  options: LinesOptions,
  { output, signal }: { readonly output: Output; readonly signal: AbortSignal },
): Promise<void> {
  for await (const lines of source.follow(toSearchCriteria(options), signal)) printLines(lines, options, output);
}

function printLines(lines: readonly Line[], { json }: LinesOptions, output: Output): void {
  for (const line of lines) output.log(json ? escapeForTerminal(line.text) : formatLogLine(line));
}

async function printCounts(
  source: LineSource,
  options: FindOptions & { readonly count: string },
  output: Output,
): Promise<void> {
  const { count: field, max, json } = options;
  const counts = await source.count(toSearchCriteria(options), { field, valuesMax: max });
  const width = String(counts[0]?.lines).length;
  for (const { value, lines } of counts) {
    output.log(
      json
        ? escapeForTerminal(JSON.stringify({ [field]: value, lines }))
        : `${String(lines).padStart(width)} ${sanitizeForTerminal(value)}`,
    );
  }
  if (counts.length === 0) output.error(await describeEmptyResult(source, options));
}

/** Reports the source's newest line, so that the user can distinguish "no errors" from "no logs are arriving". */
async function describeEmptyResult(source: LineSource, options: FindOptions): Promise<string> {
  const origin = Object.entries(toSearchCriteria(options).values).filter(([field]) => ORIGIN_FIELDS.includes(field));
  const newestAt = await source.newestAt(Object.fromEntries(origin));
  const scope = ['all lines', ...origin.map(([field, value]) => `${field} ${value}`)].join(', ');
  const newest = newestAt === undefined ? 'there are none' : `the newest is from ${new Date(newestAt).toISOString()}`;
  return `no matching lines since ${new Date(options.since).toISOString()}; of ${scope}, ${newest}`;
}
