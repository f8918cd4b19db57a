/**
 * HTML helpers for the load test report: a template tag that escapes values, and tables that compare up to two runs.
 */

import { formatNumber } from '../verdict/evidence.ts';

export type Html = { readonly markup: string };
/** Strings are escaped, numbers are formatted, and null is left out. */
export type Content = Html | string | number | null | readonly Content[];
/** Maps each column title to a function that renders its cell. The first column identifies the row. */
export type Columns<Row> = Readonly<Record<string, (row: Row) => Content>>;
type Pair<Row> = [key: string, rows: (Row | null)[]];

const PERCENT_CHANGE_FORMAT = new Intl.NumberFormat('en-US', { style: 'percent', signDisplay: 'always' });

export function html(strings: TemplateStringsArray, ...values: readonly Content[]): Html {
  return { markup: String.raw({ raw: strings }, ...values.map(toMarkup)) };
}

function toMarkup(value: Content): string {
  if (value === null) return '';
  if (typeof value === 'number') return formatNumber(value);
  if (typeof value === 'string') return value.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
  return 'markup' in value ? value.markup : value.map(toMarkup).join('');
}

export const runName = (index: number): string => (index === 0 ? 'Run A' : 'Run B');

/**
 * Matches the rows of the runs by key. Rows with the same key are matched in order. A run that lacks a row gets null.
 */
export function matchRowsByKey<Row>(runs: readonly (readonly Row[])[], keyOf: (row: Row) => string): Pair<Row>[] {
  const grouped = runs.map((rows) => Map.groupBy(rows, keyOf));
  return [...new Set(runs.flat().map(keyOf))].flatMap((key) => {
    const length = Math.max(...grouped.map((rows) => rows.get(key)?.length ?? 0));
    return Array.from({ length }, (_, i): Pair<Row> => [key, grouped.map((rows) => rows.get(key)?.[i] ?? null)]);
  });
}

/** Renders a table with one group of columns per run. Returns null if there are no rows. */
export function table<Row>(caption: Content, runs: readonly (readonly Row[])[], columns: Columns<Row>): Html | null {
  const [keyColumn, ...valueColumns] = Object.entries(columns);
  const pairs = matchRowsByKey(runs, (row) => toMarkup(keyColumn?.[1](row) ?? null));
  if (pairs.length === 0) return null;
  const columnClasses = valueColumns.map(([, renderCell]) =>
    runs.flat().some((row) => typeof renderCell(row) === 'number') ? 'number' : '',
  );
  const mapRunColumns = (
    renderCell: (column: (typeof valueColumns)[number], runIndex: number, className: string) => Html,
  ) =>
    runs.map((_, runIndex) =>
      valueColumns.map((column, i) => renderCell(column, runIndex, `${columnClasses[i]}${i === 0 ? ' first' : ''}`)),
    );
  const rows = pairs.map(([key, pair]) => {
    const cells = mapRunColumns(([title, renderCell], runIndex, className) => {
      const [baseline, value] = [pair[0], pair[runIndex]].map((row) => (row ? renderCell(row) : null));
      const label = runs.length > 1 ? `${runName(runIndex)}: ${title}` : title;
      const differs = typeof value !== 'number' && toMarkup(baseline ?? null) !== toMarkup(value ?? null);
      return html`<td class="${className}${value ? '' : ' none'}${differs ? ' differs' : ''}" data-label="${label}">${value ?? '–'}${renderChange(baseline, value)}</td>`;
    });
    return html`<tr><th scope="row">${{ markup: key }}</th>${cells}</tr>\n`;
  });
  const runHeaders = runs.map(
    (_, runIndex) => html`<th class="first run" colspan="${valueColumns.length}">${runName(runIndex)}</th>`,
  );
  return html`<div class="scroll" tabindex="0"><table>${caption && html`<caption>${caption}</caption>`}
<thead>${runs.length > 1 ? html`<tr><td></td>${runHeaders}</tr>` : null}
<tr><th scope="col">${keyColumn?.[0] ?? null}</th>${mapRunColumns(([title], _, className) => html`<th scope="col" class="${className}">${title}</th>`)}</tr></thead>
<tbody>${rows}</tbody></table></div>\n`;
}

/** Renders the relative change from run A to run B. Changes of up to 5 % are omitted as noise. */
function renderChange(from: unknown, to: unknown): Html | null {
  if (typeof from !== 'number' || typeof to !== 'number' || Math.abs(to - from) <= Math.abs(from) / 20) return null;
  return html`<small class="change">${from <= 0 ? 'from 0' : PERCENT_CHANGE_FORMAT.format(to / from - 1)}</small>`;
}
