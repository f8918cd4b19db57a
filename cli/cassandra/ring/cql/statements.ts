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
  let current = '';
  let currentStart = 0;
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (token === ';' && !OPEN_BATCH.test(current.trim())) {
      if (current.trim() !== '') statements.push(current.trim());
      current = '';
      currentStart = index + 1;
    } else current += COMMENT.test(token) ? ' ' : token;
  }
  return { statements, rest: current.trim() === '' && !isOpenComment(text) ? '' : text.slice(currentStart) };
}

/** Whether the text ends inside a block comment. */
function isOpenComment(text: string): boolean {
  const last = [...text.matchAll(TOKENS)].at(-1)?.[0] ?? '';
  return last.startsWith('/*') && !last.endsWith('*/');
}
