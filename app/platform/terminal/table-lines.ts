/** Formats rows as a plain-text table. */

type Row = readonly string[];

/** Aligns the columns, and underlines the headings. @param rows must have one cell per heading. */
export function tableLines(headings: Row, rows: readonly Row[]): readonly string[] {
  const rule = columnWidths([headings, ...rows]).map((width) => '-'.repeat(width));
  return alignedLines([headings, rule, ...rows]);
}

/** Aligns the columns, with two spaces between them. */
export function alignedLines(rows: readonly Row[]): readonly string[] {
  const widths = columnWidths(rows);
  const padded = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0)));
  return padded.map((row) => row.join('  ').trimEnd());
}

function columnWidths(rows: readonly Row[]): readonly number[] {
  const widths: number[] = [];
  for (const row of rows)
    for (const [column, cell] of row.entries()) widths[column] = Math.max(widths[column] ?? 0, cell.length);
  return widths;
}
