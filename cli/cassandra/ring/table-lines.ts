/** Formats rows as a plain-text table. */

/** @param rows must have one cell per heading. */
export function* tableLines(headings: readonly string[], rows: readonly (readonly string[])[]): Iterable<string> {
  const widths = headings.map((heading, column) =>
    Math.max(heading.length, ...rows.map((cells) => cells[column]?.length ?? 0)),
  );
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd();
  yield line(headings);
  yield widths.map((width) => '-'.repeat(width)).join('  ');
  for (const cells of rows) yield line(cells);
}
