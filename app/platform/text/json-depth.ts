/** Parses JSON text, and bounds its nesting depth. */

/**
 * The maximum nesting depth of arrays and objects. No protocol here needs more than ten levels. `JSON.parse` accepts
 * any depth, but `JSON.stringify`, schemas and other recursive code overflow the stack at a few thousand levels.
 */
export const JSON_DEPTH_MAX = 64;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/** JSON text with more levels of arrays and objects than allowed. The message never quotes the text. */
export class JsonTooDeep extends SyntaxError {
  override readonly name = 'JsonTooDeep';
  constructor() {
    super(`JSON is nested more than ${JSON_DEPTH_MAX} levels deep`);
  }
}

/**
 * Whether arrays and objects are nested more than `depthMax` levels deep. For example, `1` has depth 0 and `[{}]` has
 * depth 2.
 * Takes linear time and constant memory, and does not validate the text.
 */
export function isJsonTooDeep(text: string, depthMax: number = JSON_DEPTH_MAX): boolean {
  let depth = 0;
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    if (code === QUOTE) index = endOfJsonString(text, index);
    depth += depthStep(code);
    if (depth > depthMax) return true;
  }
  return false;
}

/**
 * `JSON.parse` for untrusted input. The caller must limit the size.
 * @throws JsonTooDeep before anything is parsed, or the SyntaxError of `JSON.parse`, whose message may quote the text.
 */
export function parseBoundedJson(text: string): unknown {
  if (isJsonTooDeep(text)) throw new JsonTooDeep();
  return JSON.parse(text);
}

/**
 * Replaces each array or object nested deeper than `depthMax` with a JSON string that contains its source text. The
 * result is safe to parse and loses no data.
 */
export function quoteDeepJson(text: string, depthMax: number): string {
  let result = '';
  let copiedUpTo = 0;
  let depth = 0;
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    if (code === QUOTE) index = endOfJsonString(text, index);
    const step = depthStep(code);
    depth += step;
    if (step === 1 && depth === depthMax + 1) {
      result += text.slice(copiedUpTo, index);
      copiedUpTo = index;
    } else if (step === -1 && depth === depthMax) {
      result += JSON.stringify(text.slice(copiedUpTo, index + 1));
      copiedUpTo = index + 1;
    }
  }
  const rest = text.slice(copiedUpTo);
  return result + (depth > depthMax ? JSON.stringify(rest) : rest);
}

function depthStep(code: number): -1 | 0 | 1 {
  if (code === OPEN_ARRAY || code === OPEN_OBJECT) return 1;
  return code === CLOSE_ARRAY || code === CLOSE_OBJECT ? -1 : 0;
}

/** The index of the quote that closes the string which opens at `start`, or the text's length if there is none. */
export function endOfJsonString(text: string, start: number): number {
  // Most bytes of large bodies are inside strings, and indexOf skips them much faster than a loop does.
  for (let quote = text.indexOf('"', start + 1); quote !== -1; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(quote - 1 - backslashes) === BACKSLASH) backslashes += 1;
    if (backslashes % 2 === 0) return quote;
  }
  return text.length;
}

/** Returns undefined for invalid JSON, and discards the error, which may quote a secret. It does not bound the depth. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
