/** Splits text into CQL statements at semicolons. */

interface SplitResult {
  /** Complete statements, without semicolons or comments. */
  readonly statements: readonly string[];
  /** The incomplete text after the last semicolon. */
  readonly rest: string;
}

/**
 * Matches a quoted string, a comment, a semicolon or other text. An unterminated string or comment extends to the end
 * of the input.
 */
const TOKENS =
  /'(?:[^']|'')*(?:'|$)|"(?:[^"]|"")*(?:"|$)|\$\$[\s\S]*?(?:\$\$|$)|(?:--|\/\/).*(?:\n|$)|\/\*[\s\S]*?(?:\*\/|$)|;|[^'"$;/-]+|[$/-]/g;
const COMMENT = /^(?:--|\/\/|\/\*)/;
/** Semicolons inside a batch do not terminate it. */
const OPEN_BATCH = /^BEGIN\b(?![\s\S]*\bAPPLY\s+BATCH$)/i;

export function splitStatements(text: string): SplitResult {
  const statements: string[] = [];
  let open = '';
  let openFrom = 0;
  for (const { 0: part, index } of text.matchAll(TOKENS)) {
    if (part === ';' && !OPEN_BATCH.test(open.trim())) {
      if (open.trim() !== '') statements.push(open.trim());
      open = '';
      openFrom = index + 1;
    } else open += COMMENT.test(part) ? ' ' : part;
  }
  return { statements, rest: open.trim() === '' && !isOpenComment(text) ? '' : text.slice(openFrom) };
}

/** Whether the text ends inside a block comment. */
function isOpenComment(text: string): boolean {
  const last = [...text.matchAll(TOKENS)].at(-1)?.[0] ?? '';
  return last.startsWith('/*') && !last.endsWith('*/');
}
