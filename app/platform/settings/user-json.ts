/**
 * Parses hand-written JSON. Errors give the position and the key, but never quote a value, because it may be a secret.
 */

import type * as z from 'zod';

/** The text is not JSON. The message says where, and what was expected there. */
class JsonSyntaxError extends Error {
  override readonly name = 'JsonSyntaxError';
}

/** Decodes UTF-8, or UTF-16 with a byte-order mark, which Windows PowerShell writes. The mark is removed. */
export function decodeText(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return new TextDecoder('utf-16le').decode(bytes);
  if (first === 0xfe && second === 0xff) return new TextDecoder('utf-16be').decode(bytes);
  return new TextDecoder().decode(bytes);
}

/** Parses JSON that may start with a byte-order mark. @throws JsonSyntaxError */
export function parseUserJson(input: string): unknown {
  const text = input.replace(/^\uFEFF/, '');
  try {
    return JSON.parse(text);
  } catch {
    // V8's error is dropped: it quotes the text, and often has no position.
    throw new JsonSyntaxError(describeSyntaxError(text));
  }
}

function describeSyntaxError(text: string): string {
  if (text.trim() === '') return 'it is empty';
  if (text.includes('\0')) return 'it contains NUL bytes, so it is damaged or UTF-16 without a byte-order mark';
  const scanner = new Scanner(text);
  const expected = scanner.scan();
  const { offset, key } = scanner;
  const lines = text.slice(0, offset).split('\n');
  const position = `line ${lines.length}, column ${(lines.at(-1) ?? '').length + 1}`;
  const keyHint = key === undefined ? '' : `, after the key ${printableKey(key)}`;
  return `expected ${expected} at ${position}${keyHint}${offset === text.length ? ', but the text ends there' : ''}`;
}

const WHITESPACE = /[ \t\r\n]*/y;
const STRING = /"(?:[ !#-[\]-\uFFFF]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"/y;
const OPENING = /\{(?![ \t\r\n]*\})|\[(?![ \t\r\n]*\])/y;
const EMPTY = /\{[ \t\r\n]*\}|\[[ \t\r\n]*\]/y;
const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;

/** Finds the first token that breaks the grammar of RFC 8259. Iterative, so deep nesting cannot overflow the stack. */
class Scanner {
  offset = 0;
  /** The last key that was read. */
  key: string | undefined;
  readonly #text: string;
  /** The closing brackets of the open objects and arrays. */
  readonly #closers: string[] = [];

  constructor(text: string) {
    this.#text = text;
  }

  /**
   * Advances to the first syntax error and returns a description of what was expected there. Each `#read` method
   * returns such a description on failure, and undefined on success.
   */
  scan(): string {
    for (;;) {
      const expected = this.#readKey() ?? (this.#open() ? undefined : (this.#readScalar() ?? this.#readSeparator()));
      if (expected !== undefined) return expected;
    }
  }

  #readKey(): string | undefined {
    if (this.#closers.at(-1) !== '}') return undefined;
    const name = this.#match(STRING);
    if (name === undefined) return 'a key in double quotes';
    if (this.#match(/:/y) === undefined) return '":"';
    this.key = name.slice(1, -1);
    return undefined;
  }

  /** Enters an object or array that is not empty. */
  #open(): boolean {
    const bracket = this.#match(OPENING);
    if (bracket !== undefined) this.#closers.push(bracket === '{' ? '}' : ']');
    return bracket !== undefined;
  }

  #readScalar(): string | undefined {
    if ((this.#match(STRING) ?? this.#match(LITERAL) ?? this.#match(EMPTY)) !== undefined) return undefined;
    return this.#text[this.offset] === '"' ? 'a closed string with each backslash doubled' : 'a value';
  }

  #readSeparator(): string | undefined {
    for (let closer = this.#closers.at(-1); closer !== undefined; closer = this.#closers.at(-1)) {
      if (this.#match(/,/y) !== undefined) return undefined;
      if (this.#match(closer === '}' ? /\}/y : /\]/y) === undefined) return `"," or "${closer}"`;
      this.#closers.pop();
    }
    this.#match(WHITESPACE);
    return 'the end of the text';
  }

  /** Skips whitespace, and then the token if it matches. */
  #match(pattern: RegExp): string | undefined {
    WHITESPACE.lastIndex = this.offset;
    this.offset += WHITESPACE.exec(this.#text)?.[0].length ?? 0;
    pattern.lastIndex = this.offset;
    const token = pattern.exec(this.#text)?.[0];
    this.offset += token?.length ?? 0;
    return token;
  }
}

/** Quotes a key that looks like a field name. Anything else may be a secret that was typed in the wrong place. */
function printableKey(key: string): string {
  return /^[A-Za-z_-]{1,32}$/.test(key) ? `"${key}"` : '(not shown)';
}

/** Lists the keys that a schema rejected, without their values. */
export function describeIssues(issues: readonly z.core.$ZodIssue[]): string {
  return issues.map((issue) => `${issue.path.join('.') || 'top level'} (${describeIssue(issue)})`).join(', ');
}

function describeIssue(issue: z.core.$ZodIssue): string {
  if (issue.code === 'unrecognized_keys') return `unknown key ${issue.keys.map(printableKey).join(', ')}`;
  return issue.code === 'invalid_type' ? `missing, or not of type ${issue.expected}` : issue.code;
}
