/**
 * Splits `--options=LINE`, in which the Compose files pass `OPTIONS`. Compose's own splitting would drop everything after
 * a shell operator, and the apostrophes of email addresses.
 */

export const LINE_PREFIX = '--options=';

/** A whole word or an option's value in quotes, or else anything up to the next unescaped white space. */
const WORD = /(?<name>--[\w-]+=)?(?:'(?<single>[^']*)'|"(?<double>(?:\\.|[^"\\])*)")(?!\S)|(?:\\.|\S)+/gs;
const OPENING_QUOTE = /^(--[\w-]+=)?['"]/;

/**
 * Splits at white space. Quotes count only around a whole value. Outside single quotes, a backslash escapes punctuation and
 * white space. Every other character is literal.
 * @returns undefined if a value starts with a quote, but does not end with it
 */
export function splitOptionsLine(line: string): readonly string[] | undefined {
  const words: string[] = [];
  for (const { 0: word, groups = {} } of line.matchAll(WORD)) {
    const { name = '', single, double } = groups;
    if (single !== undefined) words.push(name + single);
    else if (double !== undefined) words.push(name + removeEscapes(double));
    else if (OPENING_QUOTE.test(word)) return undefined;
    else words.push(removeEscapes(word));
  }
  return words;
}

function removeEscapes(text: string): string {
  return text.replace(/\\([^\p{L}\p{N}])/gu, '$1');
}
