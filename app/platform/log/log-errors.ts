/** Serializes errors for the log, redacting secrets and personal data. */

import { isIP } from 'node:net';
import { isPrivateAddress } from '../http/addresses.ts';

const CAUSES_MAX = 8;
/**
 * Length limits that keep a log line below 64 KiB, where the log agent truncates it. One character can take six bytes
 * in JSON.
 */
const MESSAGE_CHARACTERS_MAX = 2000;
const STACK_CHARACTERS_MAX = 8000;
const WILDCARDS = ['::', '0.0.0.0'];

/** Sensitive values that drivers, mail servers and parsers quote in their errors, with their replacements. */
const REDACTIONS: readonly (readonly [RegExp, string | ((match: string) => string)])[] = [
  // Email addresses, plain or URL-encoded. Matches start only at word boundaries, or long words would be slow to scan.
  // First, addresses with a quoted local part of up to 64 characters.
  [/"(?:[^"\n]|\\"){1,64}"(?:@|%40)[^\s<>"'):,/]+/gi, '…@…'],
  // Next, addresses with a slash in the local part. A leading slash (a path or URL) or `/@` (a scoped package) does not
  // match.
  [/(?<![^\s<>"'=:(,])[^\s<>"'=:(,/][^\s<>"'=:(,]*(?<!\/)(?:@|%40)[^\s<>"'):,/]+/gi, '…@…'],
  // Finally, all other addresses, including those at the end of a path.
  [/(?<![^\s<>"'=:(,/])[^\s<>"'=:(,/]+(?:@|%40)[^\s<>"'):,/]+/gi, '…@…'],
  // Codes and tokens in URLs, including a URL nested in a query parameter.
  [/((?:[?&#]|%3F|%26|%23)[\w-]*(?:code|token)(?:=|%3D))[^\s<>"'&#%]+/gi, '$1…'],
  // Tokens and their ids, keys and codes.
  [/[0-9a-f]{32,}/gi, '…'],
  // Signed tokens and assertions.
  [/\beyJ[\w-]+(?:[.~][\w-]+)*/g, '…'],
  [/\b(Bearer|Basic|Hawk) +\S+(?: *\w+="[^"]*",?)*/gi, '$1 …'],
  [/\b(?:mac|nonce|hash)="[^"]*"/gi, '…'],
  // Public IP addresses, which may identify clients. IPv6 comes first, because it may end in an IPv4 address and a
  // port.
  [
    /(?<![\w:])(?:[0-9a-f]{0,4}:){2,8}(?:\d{1,3}(?:\.\d{1,3}){3}|[0-9a-f]{0,4})(?::\d{1,5})?(?![\w:])/gi,
    redactPublicIp,
  ],
  [/\b\d{1,3}(?:\.\d{1,3}){3}\b/g, redactPublicIp],
];

function redactPublicIp(match: string): string {
  // Error messages append the port to an IPv6 address without brackets, so test the match both with and without its
  // last group.
  const [, host = match, port = ''] = /^(.*)(:\d+)$/.exec(match) ?? [];
  const candidates = [match, host];
  if (candidates.some((address) => WILDCARDS.includes(address) || isPrivateAddress(address))) return match;
  if (isIP(match) !== 0) return '(address)';
  return isIP(host) === 0 ? match : `(address)${port}`;
}

/** Redacts email addresses, tokens, codes and public IP addresses. */
export function redactSecrets(text: string): string {
  let masked = text;
  // The branches are identical because no overload of `replace` accepts the union type.
  for (const [pattern, replacement] of REDACTIONS)
    masked =
      typeof replacement === 'string' ? masked.replace(pattern, replacement) : masked.replace(pattern, replacement);
  return masked;
}

interface ErrorFields {
  readonly type: string;
  readonly message: string;
  readonly code?: string;
  readonly cause?: readonly string[];
  readonly stack?: string;
}

/**
 * Serializes a thrown value and its causes. Other error properties are omitted, because drivers attach requests with
 * their parameters and headers.
 */
export function describeError(thrown: unknown): ErrorFields {
  const errors = causeChain(thrown);
  const [first, ...causes] = errors;
  if (first === undefined)
    return { type: typeof thrown, message: truncateAndRedact(String(thrown), MESSAGE_CHARACTERS_MAX) };
  const code = errors.map(codeOf).find((candidate) => candidate !== undefined);
  const messages = errors.map(({ message }) => message).filter((message) => message !== '');
  const stacks = errors.map(({ stack }) => stack).filter((stack) => stack !== undefined);
  return {
    type: first.name,
    message: truncateAndRedact(messages.join(': '), MESSAGE_CHARACTERS_MAX),
    ...(code === undefined ? {} : { code }),
    ...(causes.length === 0 ? {} : { cause: causes.map(({ name }) => name) }),
    stack: truncateAndRedact(stacks.join('\ncaused by: '), STACK_CHARACTERS_MAX),
  };
}

/** Returns an error and its causes, outermost first. Follows only the first error of an AggregateError. */
function causeChain(thrown: unknown): readonly Error[] {
  const errors: Error[] = [];
  let next = thrown;
  while (next instanceof Error && errors.length < CAUSES_MAX && !errors.includes(next)) {
    errors.push(next);
    next = next.cause ?? (next instanceof AggregateError ? next.errors[0] : undefined);
  }
  return errors;
}

function codeOf(error: Error): string | undefined {
  const code = 'code' in error ? error.code : undefined;
  return typeof code === 'string' || typeof code === 'number' ? String(code) : undefined;
}

/** Truncates and redacts the `reason` log field. */
export function describeReason(reason: unknown): string {
  return truncateAndRedact(String(reason), MESSAGE_CHARACTERS_MAX);
}

function truncateAndRedact(text: string, charactersMax: number): string {
  if (text.length <= charactersMax) return redactSecrets(text);
  // Truncate before redacting, to bound the cost. Drop the last word, which could be a partial secret.
  const truncated = text.slice(0, charactersMax);
  const lastSpace = Math.max(truncated.lastIndexOf(' '), truncated.lastIndexOf('\n'));
  return `${redactSecrets(truncated.slice(0, lastSpace + 1))}…`;
}
