/** Keeps text from templates from becoming markup in the review, and escapes little enough for it to read well in a terminal. */

const CODE_SPAN = /(?<!`)(?<ticks>`+)(?!`).*?(?<!`)\k<ticks>(?!`)/;
/** GitHub would turn parts such as `:secret:` into emoji, also if they are escaped. */
const ARN = /(?<!\S)(?!\S*`)(?<arn>arn:\S*[^\s.,])/;
/** An underscore inside a word, and a `<`, `&` or `$` before a space, mean nothing. */
const MARKUP = /[\\`*~|]|(?<![a-z\d])_|_(?![a-z\d])|[<&$](?!\s)|\](?=\()|^[#>]/;
const TOKEN = new RegExp([CODE_SPAN, ARN, MARKUP].map(({ source }) => source).join('|'), 'gi');

export function singleLine(text: string): string {
  return text.replace(/[\r\n\u2028\u2029]+/g, ' ');
}

/** Leaves complete code spans, which the review's own sentences use, and whose content is text anyway. */
export function escapeMarkdown(text: string): string {
  return singleLine(text).replace(TOKEN, (token, ticks?: string, arn?: string) => {
    if (ticks !== undefined) return token;
    return arn === undefined ? `\\${token}` : codeSpan(arn);
  });
}

/** Applies `escapeMarkdown` to every string in a JSON value. */
export function escapeStrings<Value>(value: Value): Value {
  return JSON.parse(JSON.stringify(value), (_key, item) => (typeof item === 'string' ? escapeMarkdown(item) : item));
}

export function codeSpan(text: string): string {
  const longestRun = Math.max(0, ...(text.match(/`+/g) ?? []).map((run) => run.length));
  const ticks = '`'.repeat(longestRun + 1);
  return longestRun === 0 ? `${ticks}${text}${ticks}` : `${ticks} ${text} ${ticks}`;
}
